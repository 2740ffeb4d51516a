using System.Globalization;
using Akka.Configuration;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Protocols.Common;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The settings of Multi-Paxos, from the section <c>paxi</c>; each is described in <c>reference.conf</c>.
/// </summary>
internal sealed record PaxosOptions : ProtocolOptions
{
    private readonly LogOptions _log;

    private PaxosOptions(Config paxi)
        : base(paxi)
    {
        Pipeline = Whole(paxi, "batch.pipeline", 1, 1024);
        Pace = Span(paxi, "batch.pace", 0, 60_000);
        IsThrifty = paxi.GetBoolean("thrifty");
        IsEphemeralLeader = paxi.GetBoolean("ephemeral-leader");
        LeaseDuration = Span(paxi, "lease.duration", 0, 600_000);
        MaxDrift = Whole(paxi, "lease.max-drift", 0, 500_000);
        _log = LogOptions.Create(paxi, PaxosRoles.Log);
        (RetainSlots, RetainBytes, ChunkBytes) = (_log.RetainSlots, _log.RetainBytes, _log.ChunkBytes);
        if (LeaseDuration > ElectionTimeout)
        {
            throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                $"paxi.lease.duration = {Show(LeaseDuration)}; it must be at most paxi.election-timeout, "
                    + $"{Show(ElectionTimeout)}, or 0 for no leases"));
        }
    }

    /// <summary>The most slots in flight at a time.</summary>
    public int Pipeline { get; init; }

    /// <summary>
    /// The minimum time between two proposals while slots are in flight, unless a full batch is waiting.
    /// </summary>
    public TimeSpan Pace { get; init; }

    /// <summary>
    /// Whether accepts go to the smallest phase-2 quorum first, and to all members only if it does not answer.
    /// </summary>
    public bool IsThrifty { get; init; }

    /// <summary>Whether every replica that receives a request starts an election. Leases are not used then.</summary>
    public bool IsEphemeralLeader { get; init; }

    /// <summary>How long a follower honors a leader lease, on its own clock; zero for no leases.</summary>
    public TimeSpan LeaseDuration { get; init; }

    /// <summary>The bound on how much faster or slower than true time a clock runs, in parts per million.</summary>
    public int MaxDrift { get; init; }

    /// <summary>The most log slots that are retained before a snapshot, for replicas that lag slightly.</summary>
    public int RetainSlots { get; init; }

    /// <summary>The most log bytes that are retained before a snapshot.</summary>
    public long RetainBytes { get; init; }

    /// <summary>Bytes of a snapshot in one message, and in one record of the journal.</summary>
    public int ChunkBytes { get; init; }

    /// <summary>
    /// The read timeout. A read is refused after this long without a lease, a quorum, or a decision of its slot.
    /// </summary>
    public TimeSpan ReadTimeout => 4 * ElectionTimeout;

    /// <summary>A quorum read asks all acceptors at once, and not the nearest quorum first.</summary>
    internal bool ReadsAskAll { get; init; }

    /// <summary>The options of the log, including the changes made to this record.</summary>
    internal LogOptions Log => _log with
    {
        SnapshotEverySlots = SnapshotEverySlots,
        SnapshotEveryBytes = SnapshotEveryBytes,
        RetainSlots = RetainSlots,
        RetainBytes = RetainBytes,
        ChunkBytes = ChunkBytes,
        RetransmitInterval = RetransmitInterval,
        LearnerTimeout = 2 * ElectionTimeout,
        Sessions = Sessions with { IsProposedOnce = !IsEphemeralLeader },
    };

    /// <summary>The failure detector's settings, with the role names of Multi-Paxos.</summary>
    internal DetectorOptions Detector => new()
    {
        Listener = PaxosRoles.Leader,
        Responder = PaxosRoles.Acceptor,
        LeaseHolder = HasLeases ? PaxosRoles.Reader : null,
        HeartbeatInterval = HeartbeatInterval,
        ElectionTimeout = ElectionTimeout,
        LeaseTerm = LeaseTerm,
    };

    /// <summary>Whether leader leases are used. They require a stable leader.</summary>
    public bool HasLeases => LeaseDuration > TimeSpan.Zero && !IsEphemeralLeader;

    /// <summary>How long the leader may rely on a lease, on its own clock: the duration less the drift.</summary>
    public TimeSpan LeaseTerm => LeaseTerms.Of(LeaseDuration, MaxDrift);

    /// <exception cref="ArgumentException">A value is out of range. The message is one line for the user.</exception>
    public static PaxosOptions Create(Config paxi) => new(paxi);
}
