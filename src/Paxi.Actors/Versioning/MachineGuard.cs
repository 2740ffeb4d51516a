using System.Globalization;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.OwnMachines;

/// <summary>Keeps one state within the version of its replica and within its bound in bytes.</summary>
/// <param name="bounded">Null where the state machine tells no size.</param>
/// <param name="watch">Null outside a replica.</param>
/// <param name="hasOneOrder">Whether all replicas execute all commands in one order, and so find the same size.</param>
internal sealed class MachineGuard(IPartedStateMachine? bounded, MachineWatch? watch, bool hasOneOrder)
{
    private bool _wasFull;

    public MachineWatch? Watch => watch;

    /// <summary>The highest version of a write that has gone into the state; its snapshots and objects say so.</summary>
    public int Version { get; private set; } = 1;

    private bool IsFull => bounded is not null && bounded.StateBytes >= bounded.MaxStateBytes;

    private string Bound => string.Create(CultureInfo.InvariantCulture,
        $"the state machine has reached its {nameof(bounded.MaxStateBytes)}, {bounded!.MaxStateBytes}; "
        + $"it takes only commands that do not grow it");

    /// <summary>Null where there is nothing to guard: the key-value store has no versions, and keeps its bound itself.</summary>
    public static MachineGuard? Of(IStateMachine machine, MachineWatch? watch, bool hasOneOrder)
    {
        var bounded = machine is KeyValueStore ? null : machine as IPartedStateMachine;
        return bounded is null && watch is null ? null : new MachineGuard(bounded, watch, hasOneOrder);
    }

    /// <summary>Before the state machine is asked anything about a command.</summary>
    /// <exception cref="OutdatedMachineException">It is newer than this replica.</exception>
    public void Meet(ReadOnlySpan<byte> body) => watch?.Require("a read", VersionStamp.VersionOf(body));

    /// <summary>As <see cref="Meet"/>. It brings its version into use, also as a read: an older replica stops at it in its log.</summary>
    public void MeetInLog(ReadOnlySpan<byte> body)
    {
        if (watch is not null && VersionStamp.VersionOf(body) is var version && version > watch.InUse)
        {
            watch.Use("a command in the log", version);
        }
    }

    /// <exception cref="InvalidCommandException">There is no room for it.</exception>
    public void BeforeWrite(ReadOnlySpan<byte> body)
    {
        if (watch is not null && VersionStamp.VersionOf(body) is var version && version > Version)
        {
            Restore("a command in the log", version);
        }

        if (hasOneOrder && IsFull && bounded!.MayGrow(body))
        {
            throw new InvalidCommandException(Bound);
        }
    }

    /// <summary>Without one order the sizes differ between replicas, so it is the gateway that refuses, before the log.</summary>
    public void AfterChange()
    {
        if (!hasOneOrder && watch is not null && IsFull is var isFull && (isFull || _wasFull))
        {
            watch.NoteFull(this, isFull ? Bound : null);
            _wasFull = isFull;
        }
    }

    /// <summary>The state has that version now.</summary>
    /// <exception cref="OutdatedMachineException">This replica has an earlier one.</exception>
    public void Restore(string found, int version)
    {
        watch?.Use(found, version);
        Version = version;
    }
}
