using System.Collections.Concurrent;
using Akka.Actor;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// Tracks the versions, hashes and repairs of the custom state machine (see MachineMessages.cs). The gateway, the
/// executing roles and <see cref="MachineActor"/> share it. It survives epoch changes, and is recreated when the roles
/// start from the journal.
/// </summary>
/// <param name="inspector">An instance that only inspects commands and never executes them.</param>
/// <param name="compareInterval">The interval between state hashes. Zero disables hashing.</param>
/// <param name="start">A number that identifies this start of the replica.</param>
/// <param name="clock">The replica's monotonic clock.</param>
internal sealed class MachineMonitor(
    IStateMachine inspector, TimeSpan compareInterval, ulong start, Func<TimeSpan> clock)
{
    /// <summary>Why the hashes of two replicas can differ.</summary>
    public const string PossibleCauses =
        "The state machine is not deterministic, was changed without a new version, "
        + "or serializes equal states differently.";

    /// <summary>A peer counts as absent after twice the longest heartbeat interval.</summary>
    private static readonly TimeSpan PresenceTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<ReplicaId, (int Version, bool Reports, TimeSpan At)> _peers = new();
    private readonly ConcurrentDictionary<object, string> _fullStates = new();
    private readonly TimeSpan _createdAt = clock();
    private readonly Lock _inUseLock = new();
    private int _withdrawals;
    private volatile string? _dispute;
    private volatile string? _outvote;

    public int Version { get; } = Math.Max(1, (inspector as IVersionedStateMachine)?.Version ?? 1);

    /// <summary>The highest version of any command known to be logged. All voters supported it then.</summary>
    public int InUse { get; private set; } = 1;

    public TimeSpan CompareInterval => compareInterval;

    public bool IsVersioned => inspector is IVersionedStateMachine;

    /// <summary>
    /// A versioned state machine refuses the same commands on all replicas, so refusals are not compared.
    /// </summary>
    public bool ComparesRefusals => !IsVersioned;

    /// <summary>The identifier of this start that is sent in a <see cref="MachineHeartbeat"/>.</summary>
    public ulong Start => ComparesRefusals
        ? ((ulong)MachineHeartbeat.ReportsMark << 32) | unchecked((uint)start + (uint)Volatile.Read(ref _withdrawals))
        : unchecked(start + (uint)Volatile.Read(ref _withdrawals));

    /// <summary>The repair state of each log whose state can be replaced, by name.</summary>
    public ConcurrentDictionary<string, Repairs> Repairs { get; } = new(StringComparer.Ordinal);

    public TimeSpan Now => clock();

    public TimeSpan Age => Now - _createdAt;

    public HashHistory Hashes { get; } = new();

    /// <summary>Why the replica serves no clients, because its state may be wrong; otherwise null.</summary>
    public string? Objection => _outvote ?? _dispute;

    /// <summary>The <see cref="MachineActor"/> of the present epoch.</summary>
    public IActorRef Role { get; set; } = ActorRefs.Nobody;

    /// <param name="command">The command without its version stamp.</param>
    /// <param name="fault">The state machine's error message if the bytes are not a valid command.</param>
    public int VersionOf(ReadOnlySpan<byte> command, out string? fault)
    {
        fault = null;
        try
        {
            return (inspector as IVersionedStateMachine)?.VersionOf(command) ?? 1;
        }
        catch (InvalidCommandException unknown)
        {
            fault = unknown.Message;
            return int.MaxValue;
        }
    }

    /// <summary>The version that the peer last reported; null if it has reported none.</summary>
    public int? VersionOf(ReplicaId peer) => _peers.TryGetValue(peer, out var heard) ? heard.Version : null;

    public void Hear(MachineHeartbeat heartbeat) =>
        _peers[heartbeat.From] = (heartbeat.Version, heartbeat.Reports, Now);

    public bool IsPresent(ReplicaId peer) =>
        _peers.TryGetValue(peer, out var heard) && Now - heard.At <= PresenceTimeout;

    public bool WasHeardSince(ReplicaId peer, TimeSpan time) =>
        _peers.TryGetValue(peer, out var heard) && heard.At >= time;

    /// <param name="dispute">A mismatch in which this replica may be the wrong side; null if there is none.</param>
    public void NoteDispute(string? dispute) => _dispute = dispute;

    /// <summary>Records whether the state of a log waits to be replaced by that of the majority.</summary>
    /// <param name="outcome">What the replica does about it; null if the state is not outvoted.</param>
    public void NoteOutvoted(string log, string? outcome)
    {
        // With several logs, this replica may still lead the others, so only that learner withholds its answers.
        _outvote = outcome is not null && log.Length == 0
            ? $"has diverged: the state machine differs from that of a majority of the voters. {outcome}"
            : null;
    }

    /// <summary>Whether the peer's heartbeats say that it reports no refusals, as with a versioned machine.</summary>
    public bool NeverReports(ReplicaId peer) => _peers.TryGetValue(peer, out var heard) && !heard.Reports;

    /// <summary>
    /// Withdraws the hashes of a log whose state is discarded, so that peers forget the mismatches that they found.
    /// </summary>
    public void WithdrawHashes(string log)
    {
        Hashes.Forget(log);
        Interlocked.Increment(ref _withdrawals);
    }

    /// <exception cref="OutdatedMachineException">This replica has an earlier version.</exception>
    public void Require(string found, int version)
    {
        if (version > Version)
        {
            throw new OutdatedMachineException(found, version, Version);
        }
    }

    /// <inheritdoc cref="Require"/>
    public void Use(string found, int version)
    {
        Require(found, version);
        lock (_inUseLock)
        {
            InUse = Math.Max(InUse, version);
        }
    }

    /// <summary>Records whether a state without a total order is full.</summary>
    /// <param name="state">Identifies that state.</param>
    /// <param name="line">Why it refuses commands that grow it; null if it accepts them.</param>
    public void NoteFull(object state, string? line)
    {
        if (line is null)
        {
            _fullStates.TryRemove(state, out _);
        }
        else
        {
            _fullStates[state] = line;
        }
    }

    /// <summary>
    /// Called when the roles of another epoch start. A state that they keep reports again at its next write that it is
    /// full.
    /// </summary>
    public void ForgetFull() => _fullStates.Clear();

    /// <summary>Explains why a full state refuses the command; null if there is room for it.</summary>
    public string? WhyNoRoom(ReadOnlySpan<byte> command) =>
        !_fullStates.IsEmpty && !inspector.IsReadOnly(command) && inspector is IPartedStateMachine parted
        && parted.MayGrow(command)
            ? _fullStates.Select(static state => state.Value).Min(StringComparer.Ordinal)
            : null;
}
