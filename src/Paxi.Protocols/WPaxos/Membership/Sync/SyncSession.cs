using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Copies one voter's table in chunks. The local acceptor adopts a chunk's promises and votes, and the learner fetches
/// the checkpoints that the chunk refers to. Meanwhile, the next chunk is requested.
/// </summary>
/// <param name="peer">The voter whose table is read.</param>
/// <param name="member">Its index among the members.</param>
/// <param name="round">This replica's incarnation ID.</param>
internal sealed class SyncSession(
    ReplicaContext context, WPaxosOptions options, ITimeProvider clock, ReplicaId peer, int member, long round)
{
    /// <summary>
    /// The minimum timeout after the first chunk. Large answers should not be sent twice on a long link.
    /// </summary>
    private const int LaterChunkIntervals = 4;

    /// <summary>The limit of the backoff. A voter that is loading its journal later answers every duplicate.</summary>
    private const int MaxIntervals = 16;

    private int _unanswered;
    private ulong? _peerIncarnation;
    private long _nextIndex;
    private long _afterSlot;
    private TimeSpan? _requestedAt;
    private Holdings? _chunk;
    private Holdings? _nextChunk;
    private IReadOnlyList<Place> _uncovered = [];

    public int Member => member;

    /// <summary>
    /// Identifies the current chunk among all chunks and sessions of this start. It begins at the member's index, and
    /// grows in steps of the member limit, so two sessions never have the same token.
    /// </summary>
    public long Token { get; private set; } = member;

    /// <summary>Whether this replica has the whole table.</summary>
    public bool IsDone { get; private set; }

    private bool WantsChunk => _nextChunk is null && _chunk is not { IsLast: true } && !IsDone;

    /// <summary>Repeats the outstanding requests.</summary>
    public void Repeat()
    {
        var now = clock.MonotonicClock;
        var intervals = Math.Clamp(_unanswered - 2, _peerIncarnation is null ? 0 : LaterChunkIntervals, MaxIntervals);
        var timeout = intervals * options.RetransmitInterval;
        if (_requestedAt is not { } since
            || (now - since >= timeout && !context.Saturation.MayBeQueued(since, now, peer)))
        {
            RequestChunk();
        }

        RequestStates();
    }

    private void RequestChunk()
    {
        if (WantsChunk)
        {
            _requestedAt = clock.MonotonicClock;
            _unanswered++;
            context.Links.Send(peer, new HoldingsRequest(context.Self, round, _nextIndex, _afterSlot));
        }
    }

    private void RequestStates()
    {
        if (_uncovered.Count > 0)
        {
            context.Role(WPaxosRoles.Learner).Tell(new Cover(Token, peer, _uncovered), context.Role(WPaxosRoles.Sync));
        }
    }

    /// <returns>False when it is not the chunk that was asked for.</returns>
    public bool Take(Holdings holdings)
    {
        if (!WantsChunk || holdings.Index != _nextIndex || holdings.After != _afterSlot)
        {
            return false;
        }

        _unanswered = 0;
        if (_peerIncarnation is { } start && start != holdings.Start)
        {
            // The acceptor has restarted since, and lists its objects in another order.
            (_peerIncarnation, _nextIndex, _afterSlot) = (null, 0, 0);
            if (holdings.Index > 0 || holdings.After > 0)
            {
                RequestChunk();
                return false;
            }
        }

        (_peerIncarnation, _nextChunk, _nextIndex, _afterSlot) =
            (holdings.Start, holdings, holdings.NextIndex, holdings.NextAfter);
        AdoptNext();
        return true;
    }

    private void AdoptNext()
    {
        if (_chunk is null && _nextChunk is not null)
        {
            (_chunk, _nextChunk) = (_nextChunk, null);
            Token += VoteSet.MaxMembers;
            AdoptAgain();
            RequestChunk();
        }
    }

    /// <summary>Adopts the chunk. Doing so again shows which states are still missing.</summary>
    public void AdoptAgain() => context.Role(WPaxosRoles.Acceptor)
        .Tell(new Adopt(Token, _chunk!.Objects) { Ranges = _chunk.Ranges }, context.Role(WPaxosRoles.Sync));

    public void Take(Adopted adopted)
    {
        _uncovered = adopted.Uncovered;
        if (_uncovered.Count > 0)
        {
            RequestStates();
            return;
        }

        // Further messages for this chunk are duplicates.
        Token += VoteSet.MaxMembers;
        (IsDone, _chunk) = (_chunk!.IsLast, null);
        AdoptNext();
    }
}
