using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Shared;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The acceptor's state for every object: one row, plus the votes that no durable state covers. An idle object costs
/// only its row, which is 52 bytes and its name.
/// </summary>
internal sealed class AcceptorTable
{
    private readonly ObjectTable<AcceptorRow> _rows = new();

    /// <summary>The votes of the objects that have any, unordered. Each entry knows its index here.</summary>
    private readonly List<ObjectVotes> _voted = [];

    public int Objects => _rows.Count;

    /// <summary>The objects without a decided slot, each with the <see cref="Clock"/> at its creation.</summary>
    public Dictionary<ObjectKey, long> Undecided { get; } = [];

    /// <summary>Counts the sweeper's queries.</summary>
    public long Clock { get; set; }

    public IEnumerable<ObjectKey> Voted => _voted.Select(static votes => votes.Object);

    /// <summary>Votes in memory, over all objects.</summary>
    public long Votes { get; private set; }

    /// <summary>
    /// The size of those votes by <see cref="Proposal.Size"/>. A transaction counts in each of its places.
    /// </summary>
    public long Bytes { get; private set; }

    /// <summary>The number of votes in decided slots, which a checkpoint of their objects removes.</summary>
    public long Settled { get; private set; }

    /// <summary>The size of the settled votes, as in <see cref="Bytes"/>.</summary>
    public long SettledBytes { get; private set; }

    /// <summary>
    /// About what the objects without a decided slot take in memory. The learner and the store count all others.
    /// </summary>
    public long UndecidedRowBytes { get; private set; }

    /// <summary>The object's row, which is created if necessary.</summary>
    public ref AcceptorRow Row(ObjectKey key)
    {
        var number = _rows.GetOrAdd(key, out var isKnown);
        if (!isKnown)
        {
            AddUndecided(key);
        }

        return ref _rows[number];
    }

    /// <summary>The objects in the order in which their rows were made; each keeps its index.</summary>
    public ObjectKey KeyAt(int index) => _rows.KeyAt(index);

    public AcceptorRow RowAt(int index) => _rows[index];

    /// <summary>Creates the row of an object whose checkpoint is at this place.</summary>
    public void Restore(Place checkpoint)
    {
        ref var row = ref Row(checkpoint.Object);
        row.See(checkpoint.Ballot);
        Decide(ref row, checkpoint);
        row.Truncated = checkpoint.Slot;
    }

    /// <summary>Truncates the log at its checkpoint, and forgets that any later slot is decided.</summary>
    public void Reset(Place checkpoint, List<JournalWrite> writes)
    {
        ref var row = ref Row(checkpoint.Object);
        if (checkpoint.Ballot > row.Ballot)
        {
            row.See(checkpoint.Ballot);
        }

        row.Votes?.IsTracked = false;
        Truncate(ref row, checkpoint.Object, checkpoint.Slot, writes);
        for (var index = (row.Votes?.CountUpTo(row.Decided) ?? 0) - 1; index >= 0; index--)
        {
            (Settled, SettledBytes) = (Settled - 1, SettledBytes - row.Votes![index].Proposal.Size);
        }

        if (row.Decided > 0 && row.Truncated == 0)
        {
            AddUndecided(checkpoint.Object);
        }

        row.Decided = row.Truncated;
    }

    /// <summary>Removes an object that was erased from the journal.</summary>
    public void Remove(ObjectKey key)
    {
        if (_rows.Find(key) is >= 0 and var number)
        {
            Truncate(ref _rows[number], key, Validation.LargestSlot, writes: []);
            _rows.Remove(key);
        }
    }

    /// <summary>All votes for holds and commits.</summary>
    public List<Proposal> TyingVotes()
    {
        var tying = new List<Proposal>();
        foreach (var votes in _voted)
        {
            for (var index = 0; index < votes.Count; index++)
            {
                if (votes[index].Proposal is { Share.Ties: true } proposal)
                {
                    tying.Add(proposal);
                }
            }
        }

        return tying;
    }

    /// <summary>
    /// Returns the proposal with the name instance from the object's row, if there is one. The learner keeps the name
    /// of the first proposal that it executes, so the replica then holds one copy of it instead of two.
    /// </summary>
    public Proposal InternKey(Proposal proposal)
    {
        var place = proposal.Place;
        if (place.Slot != 1 || _rows.Find(place.Object) is not (>= 0 and var number)
            || ReferenceEquals(KeyAt(number).Bytes, place.Object.Bytes))
        {
            return proposal;
        }

        return proposal with { Place = place with { Object = KeyAt(number) }, Form = proposal.Form };
    }

    public AcceptorRow Find(ObjectKey key) => _rows.GetValueOrDefault(key);

    /// <summary>The highest slot with a vote, for each wanted object. Objects without votes are not visited.</summary>
    public List<(ObjectKey Object, long Slot)> LastVotes(Func<ObjectKey, bool> isWanted)
    {
        var last = new List<(ObjectKey, long)>();
        foreach (var votes in _voted)
        {
            if (isWanted(votes.Object))
            {
                last.Add((votes.Object, votes[votes.Count - 1].Slot));
            }
        }

        return last;
    }

    /// <summary>
    /// Stores the vote in memory, replacing any other in its slot. The slot is above
    /// <see cref="AcceptorRow.Truncated"/>.
    /// </summary>
    public void Put(ref AcceptorRow row, Place place, Proposal proposal)
    {
        if (place.Slot <= row.Truncated || place.Ballot > row.Ballot)
        {
            throw new InvariantException("a vote is above the checkpoint, and its ballot is promised first",
                $"{place} meets the checkpoint at slot {row.Truncated} and the ballot {row.Ballot}");
        }

        row.Votes ??= new ObjectVotes { Object = place.Object };
        if (row.Votes.Count == 0)
        {
            row.Votes.Index = _voted.Count;
            _voted.Add(row.Votes);
        }

        var old = row.Votes.Put(new Vote(place.Slot, place.Ballot, proposal));
        if (old is { } replaced && replaced.Ballot > place.Ballot)
        {
            throw new InvariantException("a vote is replaced only by one of at least its ballot",
                $"{place} would replace a vote of {replaced.Ballot}");
        }

        var (more, bytes) = (old is null ? 1 : 0, proposal.Size - (old?.Proposal.Size ?? 0));
        (Votes, Bytes) = (Votes + more, Bytes + bytes);
        if (place.Slot <= row.Decided)
        {
            (Settled, SettledBytes) = (Settled + more, SettledBytes + bytes);
        }
    }

    /// <summary>Every slot of the object up to this place is decided.</summary>
    public void Decide(ref AcceptorRow row, Place place)
    {
        var slot = place.Slot;
        if (slot <= row.Decided)
        {
            return;
        }

        UndecidedRowBytes -=
            row.Decided == 0 && Undecided.Remove(place.Object) ? ObjectRows.Bytes + place.Object.Length : 0;
        if (row.Votes is { Count: > 0 } votes)
        {
            var end = votes.CountUpTo(slot);
            for (var index = votes.CountUpTo(row.Decided); index < end; index++)
            {
                Settled++;
                SettledBytes += votes[index].Proposal.Size;
            }
        }

        row.Decided = slot;
    }

    /// <summary>
    /// Removes the votes up to this slot, after which the object's state is durable. Adds the deletions for the
    /// journal.
    /// </summary>
    public void Truncate(ref AcceptorRow row, ObjectKey key, long slot, List<JournalWrite> writes)
    {
        const int Several = 4;
        Decide(ref row, new Place(key, default, slot));
        if (row.Votes is { } votes)
        {
            var count = votes.CountUpTo(slot);
            if (count > Several)
            {
                writes.Add(WPaxosJournal.DeleteVotes(key, slot));
            }
            else
            {
                for (var index = 0; index < count; index++)
                {
                    writes.Add(WPaxosJournal.DeleteVote(key, votes[index].Slot));
                }
            }

            Drop(votes, count);
        }

        row.Truncated = Math.Max(row.Truncated, slot);
        if (row.Votes is { Count: 0, IsTracked: false })
        {
            row.Votes = null;
        }
    }

    private void AddUndecided(ObjectKey key)
    {
        Undecided.Add(key, Clock);
        UndecidedRowBytes += ObjectRows.Bytes + key.Length;
    }

    /// <summary>Removes the first votes, which must all be settled.</summary>
    private void Drop(ObjectVotes votes, int count)
    {
        for (var index = 0; index < count; index++)
        {
            Bytes -= votes[index].Proposal.Size;
            SettledBytes -= votes[index].Proposal.Size;
        }

        Votes -= count;
        Settled -= count;
        votes.DropFirst(count);
        if (count > 0 && votes.Count == 0)
        {
            var last = _voted[^1];
            (_voted[votes.Index], last.Index) = (last, votes.Index);
            _voted.RemoveAt(_voted.Count - 1);
        }
    }
}

/// <summary>An object's row.</summary>
internal struct AcceptorRow
{
    private ulong _ballot;
    private ulong _decided;

    /// <summary>
    /// The highest ballot that was promised, or seen in a decision. No lower ballot gets a vote or a promise. A ballot
    /// that was only seen is not durable, because it makes no difference whether a higher one or none is seen later.
    /// </summary>
    public readonly Ballot Ballot => Ballot.FromPacked(_ballot);

    /// <summary>Whether the ballot was promised, and is durable or on its way there.</summary>
    public readonly bool IsPromised => (_decided & 1) != 0;

    /// <summary>
    /// Every slot up to this one is decided. The local votes there may have lost to other acceptors' votes of a higher
    /// ballot.
    /// </summary>
    public long Decided
    {
        readonly get => (long)(_decided >> 1);
        set => _decided = ((ulong)value << 1) | (_decided & 1);
    }

    /// <summary>
    /// A durable state of this replica covers the slots up to this one, and their votes are deleted. Each slot above
    /// keeps its vote of the highest ballot, even if the slot is known to be decided. That knowledge exists only in
    /// memory, on all replicas, so the votes may be the only record of a decision.
    /// </summary>
    public long Truncated;

    /// <summary>Null where no vote is kept.</summary>
    public ObjectVotes? Votes;

    /// <summary>The highest slot with a vote, or the last decided one.</summary>
    public readonly long Last =>
        Votes is { Count: > 0 } votes ? Math.Max(Decided, votes[votes.Count - 1].Slot) : Decided;

    public void Promise(Ballot ballot)
    {
        Raise(ballot);
        _decided |= 1;
    }

    public void See(Ballot ballot)
    {
        Raise(ballot);
        _decided &= ~1UL;
    }

    /// <summary>The votes after that slot that fit into the given bytes, and whether those are all.</summary>
    public readonly (List<Proposal> Votes, bool IsLast) ReadVotes(long after, int room, bool atLeastOne)
    {
        var (read, index, count) = (new List<Proposal>(), Votes?.CountUpTo(after) ?? 0, Votes?.Count ?? 0);
        for (; index < count && (Votes![index].Proposal.Size <= room || (atLeastOne && read.Count == 0)); index++)
        {
            read.Add(Votes[index].Proposal);
            room -= read[^1].Size;
        }

        return (read, index == count);
    }

    public readonly bool TryGetVote(long slot, out Vote vote)
    {
        var index = (Votes?.CountUpTo(slot) ?? 0) - 1;
        var isThere = index >= 0 && Votes![index].Slot == slot;
        vote = isThere ? Votes![index] : default;
        return isThere;
    }

    private void Raise(Ballot ballot)
    {
        if (ballot < Ballot)
        {
            throw new InvariantException("a promise never decreases", $"it would fall from {Ballot} to {ballot}");
        }

        _ballot = ballot.Packed;
    }
}

/// <summary>A vote in an object's log.</summary>
/// <param name="Ballot">The ballot of the proposal's place in this log.</param>
internal readonly record struct Vote(long Slot, Ballot Ballot, Proposal Proposal);

/// <summary>
/// The votes in one object's log, sorted by slot. Almost always, new ones are appended and the first ones are removed.
/// </summary>
internal sealed class ObjectVotes
{
    private readonly List<Vote> _votes = new(1);

    public ObjectKey Object { get; init; }

    /// <summary>Its place among the table's objects that have votes, while it has any.</summary>
    public int Index { get; set; }

    /// <summary>Whether the acceptor tracks a deadline for it until all its votes are decided.</summary>
    public bool IsTracked { get; set; }

    public int Count => _votes.Count;

    public Vote this[int index] => _votes[index];

    /// <summary>Stores the vote, and returns the one that was in its slot.</summary>
    public Vote? Put(Vote vote)
    {
        var index = CountUpTo(vote.Slot);
        if (index > 0 && _votes[index - 1] is var old && old.Slot == vote.Slot)
        {
            _votes[index - 1] = vote;
            return old;
        }

        _votes.Insert(index, vote);
        return null;
    }

    /// <summary>
    /// The number of votes up to and including that slot, which is the index of the next one. Slots are almost always
    /// consecutive, so the index follows from the first slot. With gaps, that index is the upper bound of a binary
    /// search.
    /// </summary>
    public int CountUpTo(long slot)
    {
        if (_votes.Count == 0 || _votes[^1].Slot <= slot)
        {
            return _votes.Count;
        }

        var (low, high) = (0, (int)Math.Clamp(slot - _votes[0].Slot + 1, 0, _votes.Count - 1));
        if (high > 0 && _votes[high - 1].Slot == slot)
        {
            return high;
        }

        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _votes[middle].Slot <= slot ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    public void DropFirst(int count) => _votes.RemoveRange(0, count);
}
