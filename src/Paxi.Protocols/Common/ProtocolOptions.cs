using System.Globalization;
using Akka.Configuration;
using Paxi.Actors.StateMachines;
using static Paxi.Actors.Configuration.OptionReader;

namespace Paxi.Protocols.Common;

/// <summary>
/// The settings that protocols have in common, from the section <c>paxi</c>; each is described in
/// <c>reference.conf</c>. A protocol derives its options from them, in any assembly.
/// </summary>
internal abstract record ProtocolOptions
{
    /// <summary>Reads and validates the settings.</summary>
    /// <param name="paxi">The section <c>paxi</c>, with defaults.</param>
    /// <exception cref="ArgumentException">A value is out of range. The message is one line for the user.</exception>
    protected ProtocolOptions(Config paxi)
    {
        MaxBatchCommands = Whole(paxi, "batch.max-commands", 1, 1 << 20);
        MaxBatchBytes = Size(paxi, "batch.max-bytes", 1, 1 << 20);
        MaxWaiting = Whole(paxi, "batch.max-waiting", 1, 1 << 24);
        MaxWait = Span(paxi, "batch.max-wait", 1, 600_000);
        HeartbeatInterval = Span(paxi, "heartbeat-interval", 1, 60_000);
        ElectionTimeout = Span(paxi, "election-timeout", 2, 600_000);
        RetransmitInterval = Span(paxi, "retransmit-interval", 1, 600_000);
        SnapshotEverySlots = Whole(paxi, "snapshot.every-slots", 1, 1 << 20);
        SnapshotEveryBytes = Size(paxi, "snapshot.every-bytes", 1, 1L << 34);
        Sessions = new SessionLimits(
            Whole(paxi, "sessions.max", 1, 1 << 24), Whole(paxi, "sessions.max-outstanding", 1, 1 << 24));
        if (ElectionTimeout < 2 * HeartbeatInterval)
        {
            throw new ArgumentException(string.Create(CultureInfo.InvariantCulture,
                $"paxi.election-timeout = {Show(ElectionTimeout)}; it must be at least twice paxi.heartbeat-interval, "
                    + $"{Show(HeartbeatInterval)}"));
        }
    }

    /// <summary>The maximum number of commands in a batch.</summary>
    public int MaxBatchCommands { get; init; }

    /// <summary>The most command bytes in a batch. A larger request forms a batch by itself.</summary>
    public long MaxBatchBytes { get; init; }

    /// <summary>
    /// The most commands that may wait at this replica, across all objects. Further ones are refused as overloaded.
    /// </summary>
    public int MaxWaiting { get; init; }

    /// <summary>New commands are refused while the oldest one has waited longer than this.</summary>
    public TimeSpan MaxWait { get; init; }

    /// <summary>The time between two heartbeats.</summary>
    public TimeSpan HeartbeatInterval { get; init; }

    /// <summary>
    /// A replica is suspected after this long without a message from it. It is at least twice the heartbeat interval.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; }

    /// <summary>An unanswered message is sent again after this time.</summary>
    public TimeSpan RetransmitInterval { get; init; }

    /// <summary>
    /// The number of slots after which a snapshot is due, unless the byte limit is reached first. In WPaxos, it is the
    /// number of objects without a durable state after which a checkpoint is due, and the byte limit applies to votes.
    /// </summary>
    public int SnapshotEverySlots { get; init; }

    /// <summary>The byte limit that accompanies <see cref="SnapshotEverySlots"/>.</summary>
    public long SnapshotEveryBytes { get; init; }

    /// <summary>How many client sessions are kept, and how many commands of each may be outstanding.</summary>
    public SessionLimits Sessions { get; init; }

    /// <summary>Formats a duration for an error message, such as <c>250 ms</c>.</summary>
    protected static string Show(TimeSpan span) =>
        string.Create(CultureInfo.InvariantCulture, $"{span.TotalMilliseconds:0.###} ms");
}
