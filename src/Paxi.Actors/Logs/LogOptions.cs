using Akka.Configuration;
using Paxi.Actors.StateMachines;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Actors.Logs;

/// <summary>The settings of a log, from the section <c>paxi</c>. <c>reference.conf</c> describes them.</summary>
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
        LearnerTimeout = 2 * Span(paxi, "election-timeout", 2, 600_000);
        Sessions = new SessionLimits(
            Whole(paxi, "sessions.max", 1, 1 << 24), Whole(paxi, "sessions.max-outstanding", 1, 1 << 24));
    }

    /// <summary>The names of the roles that use the log.</summary>
    public LogRoles Roles { get; init; }

    /// <summary>The number of executed slots after which a snapshot is due.</summary>
    public int SnapshotEverySlots { get; init; }

    /// <summary>The bytes of executed entries after which a snapshot is due, even with fewer slots.</summary>
    public long SnapshotEveryBytes { get; init; }

    /// <summary>The maximum number of slots retained before a snapshot, for peers that lag slightly.</summary>
    public int RetainSlots { get; init; }

    /// <summary>The maximum bytes retained before a snapshot. It also limits the decided entries in memory.</summary>
    public long RetainBytes { get; init; }

    /// <summary>The size of a snapshot chunk in bytes. A chunk is one message, and one journal record.</summary>
    public int ChunkBytes { get; init; }

    /// <summary>How often the stored snapshot and the log after it are read back; zero for never.</summary>
    internal TimeSpan VerifyInterval { get; init; }

    /// <summary>The time after which an unanswered request is sent again.</summary>
    public TimeSpan RetransmitInterval { get; init; }

    /// <summary>The execution timeout. A leader steps down if its decisions are not executed in this time.</summary>
    public TimeSpan LearnerTimeout { get; init; }

    /// <summary>
    /// Whether the protocol lets replicas execute different entries in the same slot. Their logs are then not compared,
    /// so such a difference stops no replica. False by default.
    /// </summary>
    public bool MayFork { get; init; }

    /// <summary>How many client sessions are kept, and how many commands of each may be outstanding.</summary>
    public SessionLimits Sessions { get; init; }

    /// <exception cref="ArgumentException">A value is out of range. The message is one line for the user.</exception>
    public static LogOptions Create(Config paxi, LogRoles roles) => new(paxi, roles);
}
