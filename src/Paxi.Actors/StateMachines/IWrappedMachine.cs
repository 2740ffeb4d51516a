namespace Paxi.Actors.StateMachines;

/// <summary>A state machine that wraps another one and passes every command to it.</summary>
internal interface IWrappedMachine
{
    IStateMachine Inner { get; }

    /// <summary>The part of an object's state that <see cref="Inner"/> has written.</summary>
    ReadOnlyMemory<byte> InnerState(ReadOnlyMemory<byte> state) => state;

    /// <summary>The part of an object's state that the innermost machine has written.</summary>
    static ReadOnlyMemory<byte> StateWithin(IStateMachine machine, ReadOnlyMemory<byte> state) =>
        machine is IWrappedMachine wrapped ? StateWithin(wrapped.Inner, wrapped.InnerState(state)) : state;

    /// <summary>The key-value store that the machine is or wraps; null for a custom state machine.</summary>
    static KeyValueStore? StoreWithin(IStateMachine machine) =>
        machine is IWrappedMachine wrapped ? StoreWithin(wrapped.Inner) : machine as KeyValueStore;
}
