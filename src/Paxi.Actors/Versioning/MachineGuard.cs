using System.Globalization;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Versioning;

/// <summary>Enforces the supported version (see MachineMessages.cs) and size limit of a custom state machine.</summary>
/// <param name="bounded">Null if the state machine reports no size.</param>
/// <param name="monitor">Null outside a replica.</param>
/// <param name="hasTotalOrder">Whether there is a total order, so that all replicas see the same size.</param>
internal sealed class MachineGuard(IPartedStateMachine? bounded, MachineMonitor? monitor, bool hasTotalOrder)
{
    private bool _wasFull;

    public MachineMonitor? MachineMonitor => monitor;

    /// <summary>The highest version of any write in the state. Its snapshots and objects record this version.</summary>
    public int Version { get; private set; } = 1;

    private bool IsFull => bounded is not null && bounded.StateBytes >= bounded.MaxStateBytes;

    private string FullMessage => string.Create(CultureInfo.InvariantCulture,
        $"{FailureMarkers.MachineFull}, {bounded!.MaxStateBytes}; "
        + $"it takes only commands that do not grow it");

    /// <summary>Returns null if no guard is needed, as for the key-value store, which has its own quota.</summary>
    public static MachineGuard? Of(IStateMachine machine, MachineMonitor? monitor, bool hasTotalOrder)
    {
        var bounded = machine is KeyValueStore ? null : machine as IPartedStateMachine;
        return bounded is null && monitor is null ? null : new MachineGuard(bounded, monitor, hasTotalOrder);
    }

    /// <summary>Checks the version of a command before the state machine sees it.</summary>
    /// <exception cref="OutdatedMachineException">The command needs a newer state machine.</exception>
    public void CheckVersion(ReadOnlySpan<byte> body) => monitor?.Require("a read", VersionStamp.VersionOf(body));

    /// <summary>
    /// Like <see cref="CheckVersion"/>, and also marks the version as in use. This applies to reads too, because an
    /// older replica stops at such a command in its log.
    /// </summary>
    public void CheckLoggedVersion(ReadOnlySpan<byte> body)
    {
        if (monitor is not null && VersionStamp.VersionOf(body) is var version && version > monitor.InUse)
        {
            monitor.Use("a command in the log", version);
        }
    }

    /// <exception cref="InvalidCommandException">The state is full, and the command may grow it.</exception>
    public void BeforeWrite(ReadOnlySpan<byte> body)
    {
        if (monitor is not null && VersionStamp.VersionOf(body) is var version && version > Version)
        {
            Restore("a command in the log", version);
        }

        if (hasTotalOrder && IsFull && bounded!.MayGrow(body))
        {
            throw new InvalidCommandException(FullMessage);
        }
    }

    /// <summary>
    /// Without a total order, the sizes differ between replicas, so the gateway refuses commands before they are
    /// logged.
    /// </summary>
    public void AfterChange()
    {
        if (hasTotalOrder || monitor is null)
        {
            return;
        }

        var isFull = IsFull;
        if (isFull || _wasFull)
        {
            monitor.NoteFull(this, isFull ? FullMessage : null);
            _wasFull = isFull;
        }
    }

    /// <summary>Sets the state's version. <c>found</c> names its source, for the error message.</summary>
    /// <exception cref="OutdatedMachineException">This replica has an earlier version.</exception>
    public void Restore(string found, int version)
    {
        monitor?.Use(found, version);
        Version = version;
    }
}
