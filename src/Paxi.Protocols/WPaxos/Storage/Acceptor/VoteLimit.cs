using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>Bounds the memory of the acceptor's votes: it requests checkpoints, and refuses votes when full.</summary>
internal sealed class VoteLimit(
    ReplicaContext context, WPaxosOptions options, AcceptorTable table, ITimeProvider clock, ILoggingAdapter log)
{
    /// <summary>
    /// The limit for the votes above one object's decided slots. It is far more than a pipeline can open, so a slot
    /// beyond it is invalid, or this replica lags far behind.
    /// </summary>
    public const int MaxUndecided = 1 << 14;

    /// <summary>
    /// The limit for the votes that no durable state covers, across all objects, as a multiple of the checkpoint
    /// threshold. No new votes are cast beyond it.
    /// </summary>
    private const int MaxBacklog = 8;

    /// <summary>The lowest limit for decided votes, which leaves room for new ones during a checkpoint.</summary>
    private const int MinBacklog = 2;

    /// <summary>Between those bounds, decided votes may take the heap divided by this number.</summary>
    private const int HeapDivisor = 6;

    /// <summary>
    /// The minimum room for undecided votes, however low the checkpoint threshold is. Checkpoints do not remove them,
    /// so acceptors that are full of different ones would never vote again.
    /// </summary>
    private const long MinVoteRoom = 64 << 20;

    /// <summary>Only this limit follows the heap, because a checkpoint removes decided votes.</summary>
    private readonly long _maxDecidedBytes = Math.Clamp(
        (context.HeapBytes ?? long.MaxValue) / HeapDivisor,
        MinBacklog * options.SnapshotEveryBytes, MaxBacklog * options.SnapshotEveryBytes);

    private TimeSpan _nextRequestAt;

    public long InvalidCount { get; private set; }

    public long NoRoomCount { get; private set; }

    /// <summary>
    /// Whether there is room for another vote. A vote that fills a gap among its object's votes is always admitted,
    /// because the later slots cannot be decided and removed before it.
    /// </summary>
    public bool HasRoom(in AcceptorRow row, long slot)
    {
        if (row.Votes is { Count: >= MaxUndecided } votes
            && votes.Count - votes.CountUpTo(row.Decided) >= MaxUndecided && slot > row.Decided + MaxUndecided)
        {
            InvalidCount++;
            return false;
        }

        var maxBytes = Math.Max(MaxBacklog * options.SnapshotEveryBytes, MinVoteRoom);
        if ((table.DecidedBytes < _maxDecidedBytes && table.Bytes < maxBytes) || slot < row.Last)
        {
            return true;
        }

        if (NoRoomCount++ == 0)
        {
            log.Warning(
                "No room for new votes: {0} bytes of votes are not covered by a checkpoint. "
                    + "Writes wait for the next one.",
                table.Bytes);
        }

        return false;
    }

    /// <summary>
    /// Asks for a checkpoint when the decided votes reach the threshold. The learner's own count begins at its start,
    /// so older votes would otherwise accumulate over restarts. A checkpoint removes only executed votes, so the
    /// threshold may stay exceeded, and the request is rate-limited.
    /// </summary>
    public void RequestCheckpointIfDue(IActorRef self)
    {
        if ((table.DecidedBytes >= options.SnapshotEveryBytes || table.DecidedVotes >= options.SnapshotEverySlots)
            && clock.MonotonicClock >= _nextRequestAt)
        {
            _nextRequestAt = clock.MonotonicClock + options.ElectionTimeout;
            context.Role(WPaxosRoles.Learner).Tell(CheckpointWanted.Instance, self);
        }
    }
}
