using System.ComponentModel;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;
using Paxi.Core.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Adds the floors of the epoch's generation to the writes of the key-value store, so that a key that was erased or
/// lost continues above its earlier revisions and fencing tokens. Gateways forward commands across epochs, so the role
/// that proposes a command must do this.
/// </summary>
/// <param name="context">The context of the replica.</param>
/// <param name="machine">The state machine that holds the objects.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyFloors(ReplicaContext context, IStateMachine machine)
{
    private readonly IStateMachine _machine = machine;
    private readonly long _configured = context.Settings.GetLong(StoreBodies.RevisionFloorSetting);
    private readonly bool _countsKeys = context.Settings.GetString("store.revisions") != "off";

    private readonly CreationFloors _floors = IWrappedMachine.StoreWithin(machine) is null
        ? default
        : new(context.Epoch.Generation.RevisionFloor, context.Epoch.Generation.FenceFloor);

    /// <summary>Returns the command with the floors, or null if it has them already or needs none.</summary>
    /// <param name="command">A well-formed command that a gateway has admitted.</param>
    public byte[]? Stamp(ReadOnlySpan<byte> command) =>
        _floors == default || StoreBodies.CreationFloorsOf(command) == _floors || _machine.IsReadOnly(command)
        || !(_countsKeys || StoreBodies.CodeOf(command) == StoreCode.Keyed)
            ? null
            : StoreBodies.Keyed(
                StoreBodies.Unwrapped(command), Math.Max(_configured, StoreBodies.RevisionFloorOf(command)), _floors);
}
