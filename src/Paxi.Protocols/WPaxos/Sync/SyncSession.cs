using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Reads one voter's table. Each chunk is requested, adopted and covered by states before the next one, so at most one
/// chunk of each voter is in flight.
/// </summary>
/// <param name="peer">The voter whose table is read.</param>
/// <param name="member">Its index among the members.</param>
/// <param name="round">Identifies this start of the requester.</param>
internal sealed class SyncSession(ReplicaContext context, ReplicaId peer, int member, long round)
{
    private ulong? _start;
    private long _index;
    private long _after;
    private Holdings? _chunk;
    private IReadOnlyList<Place> _uncovered = [];

    public int Member => member;

    /// <summary>Identifies the current chunk among all chunks and sessions of this start.</summary>
    public long Token { get; private set; } = member;

    /// <summary>Whether this replica has the whole table.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Repeats the outstanding request.</summary>
    public void Repeat()
    {
        if (_chunk is null)
        {
            context.Links.Send(peer, new HoldingsRequest(context.Self, round, _index, _after));
        }
        else if (_uncovered.Count > 0)
        {
            context.Role(WPaxosRoles.Learner).Tell(new Cover(Token, peer, _uncovered), context.Role(WPaxosRoles.Sync));
        }
    }

    /// <returns>False when it is not the chunk that was asked for.</returns>
    public bool Take(Holdings holdings)
    {
        if (_chunk is not null || holdings.Index != _index || holdings.After != _after)
        {
            return false;
        }

        if (_start is { } start && start != holdings.Start)
        {
            // The acceptor has restarted since, and lists its objects in another order.
            (_start, _index, _after) = (null, 0, 0);
            if (holdings.Index > 0 || holdings.After > 0)
            {
                Repeat();
                return false;
            }
        }

        (_start, _chunk) = (holdings.Start, holdings);
        Token += VoteSet.MaxMembers;
        AdoptAgain();
        return true;
    }

    /// <summary>Adopts the chunk. Doing so again shows which states are still missing.</summary>
    public void AdoptAgain() =>
        context.Role(WPaxosRoles.Acceptor).Tell(new Adopt(Token, _chunk!.Objects), context.Role(WPaxosRoles.Sync));

    public void Take(Adopted adopted)
    {
        _uncovered = adopted.Uncovered;
        if (_uncovered.Count > 0)
        {
            Repeat();
            return;
        }

        // Further messages for this chunk are duplicates.
        Token += VoteSet.MaxMembers;
        IsDone = _chunk!.IsLast;
        (_index, _after, _chunk) = (_chunk.NextIndex, _chunk.NextAfter, null);
        if (!IsDone)
        {
            Repeat();
        }
    }
}
