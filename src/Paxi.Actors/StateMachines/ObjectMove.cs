namespace Paxi.Actors.StateMachines;

/// <summary>An object that a replica has taken over from another owner.</summary>
internal sealed record ObjectMove(ObjectKey Key, ReplicaId From);
