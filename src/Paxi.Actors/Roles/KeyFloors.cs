using System.ComponentModel;
using Paxi.Actors.Sessions;
using Paxi.Actors.StateMachines;
using Paxi.Core.Commands;
using Paxi.Shared;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Adds the epoch's lower bounds ("floors") for revisions and fencing tokens to the writes of the key-value store, so
/// that a key that was erased, lost or restored continues above its earlier numbers. Gateways forward commands across
/// epochs, so the role that proposes a command must do this.
/// </summary>
/// <param name="context">The context of the replica.</param>
/// <param name="machine">The state machine that holds the objects.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class KeyFloors(ReplicaContext context, IStateMachine machine)
{
    private readonly IStateMachine _machine = machine;
    private readonly long _configured = context.Settings.GetLong(StoreBodies.RevisionFloorSetting);
    private readonly long _ofExistingKeys = ClockFloor.OfExistingKeys(context.Epoch.Generation.RevisionFloor);
    private readonly bool _countsKeys = context.Settings.GetString("store.revisions") != "off";

    private readonly CreationFloors _floors = IWrappedMachine.StoreWithin(machine) is null
        ? default
        : new(context.Epoch.Generation.RevisionFloor, context.Epoch.Generation.FenceFloor);

    /// <summary>Returns the command with the floors, or null if it has them already or needs none.</summary>
    /// <param name="command">A well-formed command that a gateway has admitted.</param>
    public byte[]? Stamp(ReadOnlySpan<byte> command) =>
        _floors == default || IsStamped(command) || _machine.IsReadOnly(command)
        || !(_countsKeys || StoreBodies.CodeOf(command) == StoreCode.Keyed)
            ? null
            : StoreBodies.Keyed(
                StoreBodies.Unwrapped(command),
                Math.Max(Math.Max(_configured, _ofExistingKeys), StoreBodies.RevisionFloorOf(command)), _floors);

    /// <summary>A replica of release 0.5.0 forwards commands without the floor of existing keys.</summary>
    private bool IsStamped(ReadOnlySpan<byte> command) =>
        StoreBodies.CreationFloorsOf(command) == _floors && StoreBodies.RevisionFloorOf(command) >= _ofExistingKeys;
}
