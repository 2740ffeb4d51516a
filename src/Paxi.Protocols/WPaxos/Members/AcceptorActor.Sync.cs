using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// What it holds, for a voter that is coming up; and what others hold, when it is that voter.
internal sealed partial class AcceptorActor
{
    private const int MaxHoldings = 1024;

    /// <summary>A look at a bounded part of the table.</summary>
    private OrphansKnown FindOrphans(int index)
    {
        const int MaxRows = 8 * MaxHoldings;
        var objects = new List<ObjectKey>();
        var end = Math.Min(_table.Objects, index + MaxRows);
        for (; index < end && objects.Count < MaxHoldings; index++)
        {
            var key = _table.KeyAt(index);
            if (_table.Find(key).Ballot is { IsZero: false } ballot && _context.Quorums.IndexOf(ballot.Owner) < 0)
            {
                objects.Add(key);
            }
        }

        return new OrphansKnown(objects, index < _table.Objects ? index : null);
    }

    private void OnHoldingsRequest(HoldingsRequest request)
    {
        if (request.Index < 0 || request.After < 0)
        {
            _refused++;
            return;
        }

        var objects = new List<Holding>();
        var (index, after, room) = (request.Index, request.After, ChunkBytes);
        while (index < _table.Objects && objects.Count < MaxHoldings)
        {
            var key = _table.KeyAt((int)index);
            if (Hold(key, _table.Find(key), after, room, isFirst: objects.Count == 0) is not var (holding, more))
            {
                break;
            }

            objects.Add(holding);
            room -= holding.Size;
            after = more;
            if (more > 0)
            {
                break;
            }

            index++;
        }

        // An index past the end is one of an earlier start; the asker sees that by the start.
        _context.Links.Send(request.From, new Holdings(_self, request.Round, _start, request.Index, request.After, index, after, index >= _table.Objects, objects));
    }

    /// <param name="isFirst">In its chunk: then something of it goes, whatever the size.</param>
    /// <returns>What there is of the object above a slot, as far as it fits, and the slot after which there is more; 0 when that was all. Null when nothing fits.</returns>
    private static (Holding Holding, long More)? Hold(ObjectKey key, AcceptorRow row, long after, int room, bool isFirst)
    {
        var votes = new List<Proposal>();
        var holding = new Holding(key, row.Ballot, row.Truncated, votes);
        room -= holding.Size;
        var count = row.Votes?.Count ?? 0;
        var index = row.Votes?.CountUpTo(after) ?? 0;
        for (; index < count && (row.Votes![index].Proposal.Size <= room || (isFirst && votes.Count == 0)); index++)
        {
            votes.Add(row.Votes[index].Proposal);
            room -= votes[^1].Size;
        }

        var isMore = index < count;
        return isFirst || (room >= 0 && (votes.Count > 0 || !isMore)) ? (holding, isMore ? votes[^1].Place.Slot : 0) : null;
    }

    private void OnAdopt(Adopt adopt)
    {
        var writes = new List<JournalWrite>();
        var uncovered = new List<Place>();
        foreach (var holding in adopt.Objects)
        {
            AdoptPromise(holding.Object, holding.Ballot, writes);
            foreach (var proposal in holding.Votes)
            {
                AdoptVote(proposal, writes);
            }

            if (_table.Find(holding.Object).Truncated < holding.Truncated)
            {
                uncovered.Add(new Place(holding.Object, holding.Ballot, holding.Truncated));
            }
        }

        // Also when there is nothing to write: what is held already may be on its way to the disk.
        Persist(writes, new Adopted(adopt.Token, uncovered));
    }

    /// <summary>The promise is durable then, also where a ballot as high was merely seen.</summary>
    private void AdoptPromise(ObjectKey key, Ballot ballot, List<JournalWrite> writes)
    {
        ref var row = ref _table.Row(key);
        ballot = ballot > row.Ballot ? ballot : row.Ballot;
        if (ballot > row.Ballot || (!row.IsPromised && !ballot.IsZero))
        {
            writes.Add(WPaxosJournal.Promised(key, ballot));
            Raise(ref row, key, ballot, isPromise: true);
        }
    }

    /// <summary>It gives way to a vote of a higher ballot, and to a state that covers the slot.</summary>
    private void AdoptVote(Proposal proposal, List<JournalWrite> writes)
    {
        var place = proposal.Place;
        AdoptPromise(place.Object, place.Ballot, writes);
        ref var row = ref _table.Row(place.Object);
        if (place.Slot <= row.Truncated || (row.TryGetVote(place.Slot, out var vote) && vote.Ballot >= place.Ballot))
        {
            return;
        }

        writes.Add(WPaxosJournal.Vote(proposal));
        _table.Put(ref row, place, proposal);
        Watch(ref row, place.Object);
    }
}
