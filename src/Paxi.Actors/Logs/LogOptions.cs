using Akka.Configuration;
using Paxi.Actors.StateMachines;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Actors.Logs;

/// <summary>How a log is kept, from the section <c>paxi</c>; each setting is described in <c>reference.conf</c>.</summary>
public sealed record LogOptions
{
    private LogOptions(Config paxi, LogRoles roles)
    {
        Roles = roles;
        SnapshotEverySlots = Whole(paxi, "snapshot.every-slots", 1, 1 << 20);
        SnapshotEveryBytes = Size(paxi, "snapshot.every-bytes", 1, 1L << 34);
        RetainSlots = Whole(paxi, "snapshot.retain-slots", 0, 1 << 20);
        RetainBytes = Size(paxi, "snapshot.retain-bytes", 0, 1L << 34);
        ChunkBytes = (int)Size(paxi, "snapshot.chunk-bytes", 64, 1 << 20);
        VerifyInterval = Span(paxi, "snapshot.verify-interval", 0, 3_600_000);
        RetransmitInterval = Span(paxi, "retransmit-interval", 1, 600_000);
        LearnerPatience = 2 * Span(paxi, "election-timeout", 2, 600_000);
        Sessions = new SessionLimits(
            Whole(paxi, "sessions.max", 1, 1 << 24), Whole(paxi, "sessions.max-outstanding", 1, 1 << 24));
    }

    /// <summary>Whom the log talks to.</summary>
    public LogRoles Roles { get; init; }

    /// <summary>So many slots, or more bytes, make a snapshot due.</summary>
    public int SnapshotEverySlots { get; init; }

    /// <summary>See <see cref="SnapshotEverySlots"/>; bytes.</summary>
    public long SnapshotEveryBytes { get; init; }

    /// <summary>Slots of the log kept before a snapshot, at most, for replicas that lag a little.</summary>
    public int RetainSlots { get; init; }

    /// <summary>Bytes of the log kept before a snapshot, at most.</summary>
    public long RetainBytes { get; init; }

    /// <summary>Bytes of a snapshot in one message, and in one record of the journal.</summary>
    public int ChunkBytes { get; init; }

    /// <summary>How often the stored snapshot and the log after it are read back; zero for never.</summary>
    internal TimeSpan VerifyInterval { get; init; }

    /// <summary>What was not answered is asked for again after this time.</summary>
    public TimeSpan RetransmitInterval { get; init; }

    /// <summary>A proposer whose learner has not executed for this long what it decided cannot lead.</summary>
    public TimeSpan LearnerPatience { get; init; }

    /// <summary>
    /// Whether the protocol lets replicas execute different entries in the same slot. Their logs are then not compared,
    /// so such a difference stops no replica. False by default.
    /// </summary>
    public bool MayFork { get; init; }

    /// <summary>How many client sessions are kept, and how many commands of each may be outstanding.</summary>
    public SessionLimits Sessions { get; init; }

    /// <exception cref="ArgumentException">A value is out of range: the one line to show.</exception>
    public static LogOptions Create(Config paxi, LogRoles roles) => new(paxi, roles);
}
