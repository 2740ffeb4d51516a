namespace Paxi.Actors.StateMachines;

/// <summary>Identifies the built-in key-value store to layers that cannot refer to its class.</summary>
internal interface IBuiltInStore;
