using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Adds the epoch's lower bounds ("floors") for revisions and fencing tokens to the writes of the key-value store, so
/// that a key that was erased, lost or restored continues above its earlier numbers. Gateways forward commands across
/// epochs, so the role that proposes a command must do this. A write carries two kinds of floor.
/// <para>
/// The creation floors apply to a key of which the store has no record. For example, a key that was erased at revision
/// 40 is created again above 40, while an existing key at revision 7 continues with 8.
/// </para>
/// <para>
/// The revision floor applies to every key. It is the highest of the setting <c>store.revision-floor</c>, the floor
/// that the command already has, and the part of the epoch's floor that was taken from the clock, as after a lost zone.
/// </para>
/// <para>
/// A write also carries this replica's limit on the versions of its keys, unless the configured number applies.
/// </para>
/// </summary>
/// <param name="context">The context of the replica.</param>
/// <param name="machine">The state machine that holds the objects.</param>
internal sealed class KeyFloors(ReplicaContext context, IStateMachine machine)
{
    private readonly IStateMachine _machine = machine;
    private readonly StoreMonitor? _monitor = context.StoreMonitor;
    private readonly long _settingFloor = context.Settings.GetLong(StoreBodies.RevisionFloorSetting);
    private readonly long _clockFloor = ClockFloor.OfExistingKeys(context.Epoch.Generation.RevisionFloor);
    private readonly bool _hasRevisions = context.Settings.GetString("store.revisions") != "off";

    /// <summary>Zero for a custom state machine, and in an epoch without floors.</summary>
    private readonly CreationFloors _creationFloors = IWrappedMachine.StoreWithin(machine) is null
        ? default
        : new(context.Epoch.Generation.RevisionFloor, context.Epoch.Generation.FenceFloor);

    /// <summary>Returns the command with the floors, or null if it has them already or needs none.</summary>
    /// <param name="command">A well-formed command that a gateway has admitted.</param>
    public byte[]? Stamp(ReadOnlySpan<byte> command)
    {
        var carriedLimit = StoreBodies.VersionLimitOf(command);
        var localLimit = _monitor is { AllowsWriteLimits: true } ? _monitor.VersionBudget.ForNextWrite : default;

        // A replica without a limit may not have learned of the operator's yet.
        var limit = localLimit.Count is null ? carriedLimit : localLimit;
        var hasFloors = _creationFloors == default || IsStamped(command);
        if ((hasFloors && limit == carriedLimit) || _machine.IsReadOnly(command))
        {
            return null;
        }

        // The floors are in the Keyed wrapper, and adding that wrapper would start the key's revisions.
        if (!_hasRevisions && StoreBodies.CodeOf(command) != StoreCode.Keyed)
        {
            return null;
        }

        var revisionFloor = Math.Max(Math.Max(_settingFloor, _clockFloor), StoreBodies.RevisionFloorOf(command));
        return StoreBodies.Keyed(
            StoreBodies.Unwrapped(command), revisionFloor, _creationFloors, limit,
            StoreBodies.HasStrictLeases(command));
    }

    /// <summary>A forwarded command may have other floors than this replica.</summary>
    private bool IsStamped(ReadOnlySpan<byte> command) =>
        StoreBodies.CreationFloorsOf(command) == _creationFloors && StoreBodies.RevisionFloorOf(command) >= _clockFloor;
}
