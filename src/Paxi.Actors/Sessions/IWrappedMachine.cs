namespace Paxi.Actors.StateMachines;

/// <summary>A state machine that stands around another one and hands it every command.</summary>
internal interface IWrappedMachine
{
    IStateMachine Inner { get; }

    /// <summary>The key-value store that the machine is or wraps; null for a custom state machine.</summary>
    static KeyValueStore? StoreWithin(IStateMachine machine) =>
        machine is IWrappedMachine wrapped ? StoreWithin(wrapped.Inner) : machine as KeyValueStore;
}
