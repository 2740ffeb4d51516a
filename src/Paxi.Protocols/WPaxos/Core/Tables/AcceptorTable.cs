using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The acceptor's state in memory: a row for each object, and the votes that no checkpoint covers. An idle object costs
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

    /// <summary>A logical clock for the age of rows, which advances with each query of the sweeper.</summary>
    public long Clock { get; set; }

    public IEnumerable<ObjectKey> Voted => _voted.Select(static votes => votes.Object);

    /// <summary>The number of votes in memory, for all objects.</summary>
    public long Votes { get; private set; }

    /// <summary>The total <see cref="Proposal.Size"/> of those votes.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of votes in decided slots, which a checkpoint of their objects removes.</summary>
    public long DecidedVotes { get; private set; }

    /// <summary>The size of the votes in decided slots.</summary>
    public long DecidedBytes { get; private set; }

    /// <summary>The approximate memory of the objects without a decided slot. The learner counts the others.</summary>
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

    /// <summary>The object in that row. Rows are in the order of creation, and keep their index in an epoch.</summary>
    public ObjectKey KeyAt(int index) => _rows.KeyAt(index);

    public AcceptorRow RowAt(int index) => _rows[index];

    /// <summary>Records that an object without votes in memory has a durable state with this slot.</summary>
    public void Restore(Place durable)
    {
        // The slot is decided, so a new row does not pass through the undecided objects.
        ref var row = ref _rows[_rows.GetOrAdd(durable.Object, out _)];
        if (durable.Ballot > row.Ballot)
        {
            row.See(durable.Ballot);
        }

        Decide(ref row, durable);
        row.Truncated = row.Decided;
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
            (DecidedVotes, DecidedBytes) = (DecidedVotes - 1, DecidedBytes - row.Votes![index].Proposal.Size);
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
            Truncate(ref _rows[number], key, Validation.MaxSlot, writes: []);
            _rows.Remove(key);
        }
    }

    /// <summary>Lists the votes whose outcome depends on other objects: parts, holds and commits.</summary>
    public List<Proposal> TyingVotes()
    {
        var tying = new List<Proposal>();
        foreach (var votes in _voted)
        {
            for (var index = 0; index < votes.Count; index++)
            {
                if (votes[index].Proposal is { Share.NeedsOtherLogs: true } proposal)
                {
                    tying.Add(proposal);
                }
            }
        }

        return tying;
    }

    /// <summary>
    /// The learner keeps the object's name from the first proposal that it executes. This returns that proposal with
    /// the name instance from the object's row, if there is one, so that the replica holds one copy instead of two.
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

    /// <summary>Stores the vote in memory, replacing any other in its slot.</summary>
    public void Put(ref AcceptorRow row, Proposal proposal, bool isLogged)
    {
        var place = proposal.Place;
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

        var old = row.Votes.Put(new Vote(place.Slot, place.Ballot, proposal, isLogged));
        if (old is { } replaced && replaced.Ballot > place.Ballot)
        {
            throw new InvariantException("a vote is replaced only by one of at least its ballot",
                $"{place} would replace a vote of {replaced.Ballot}");
        }

        var (addedVotes, bytes) = (old is null ? 1 : 0, proposal.Size - (old?.Proposal.Size ?? 0));
        (Votes, Bytes) = (Votes + addedVotes, Bytes + bytes);
        if (place.Slot <= row.Decided)
        {
            (DecidedVotes, DecidedBytes) = (DecidedVotes + addedVotes, DecidedBytes + bytes);
        }
    }

    /// <summary>Returns the votes that are only in the vote log, and records that they are in the table.</summary>
    public List<Proposal> TakeLogged()
    {
        var logged = new List<Proposal>();
        foreach (var votes in _voted)
        {
            for (var index = 0; index < votes.Count; index++)
            {
                if (votes[index] is { IsLogged: true } vote)
                {
                    logged.Add(vote.Proposal);
                    votes.Put(vote with { IsLogged = false });
                }
            }
        }

        return logged;
    }

    /// <summary>Records that every slot of the object up to this place is decided.</summary>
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
                DecidedVotes++;
                DecidedBytes += votes[index].Proposal.Size;
            }
        }

        row.Decided = slot;
    }

    /// <summary>Removes the votes up to a checkpoint's slot, and adds their deletions to the journal writes.</summary>
    public void Truncate(ref AcceptorRow row, ObjectKey key, long slot, List<JournalWrite> writes)
    {
        const int MaxSingleDeletes = 4;
        Decide(ref row, new Place(key, default, slot));
        if (row.Votes is { } votes)
        {
            var (count, firstWrite) = (votes.CountUpTo(slot), writes.Count);
            for (var index = 0; index < count && writes.Count - firstWrite <= MaxSingleDeletes; index++)
            {
                if (!votes[index].IsLogged)
                {
                    writes.Add(WPaxosJournal.DeleteVote(key, votes[index].Slot));
                }
            }

            if (writes.Count - firstWrite > MaxSingleDeletes)
            {
                writes.RemoveRange(firstWrite, writes.Count - firstWrite);
                writes.Add(WPaxosJournal.DeleteVotes(key, slot));
            }

            DropDecidedVotes(votes, count);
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

    /// <summary>Removes the first votes, which must all be in decided slots.</summary>
    private void DropDecidedVotes(ObjectVotes votes, int count)
    {
        for (var index = 0; index < count; index++)
        {
            Bytes -= votes[index].Proposal.Size;
            DecidedBytes -= votes[index].Proposal.Size;
        }

        Votes -= count;
        DecidedVotes -= count;
        votes.DropFirst(count);
        if (count > 0 && votes.Count == 0)
        {
            var last = _voted[^1];
            (_voted[votes.Index], last.Index) = (last, votes.Index);
            _voted.RemoveAt(_voted.Count - 1);
        }
    }
}

/// <summary>The acceptor's state for one object.</summary>
internal struct AcceptorRow
{
    private ulong _ballot;

    /// <summary>The last decided slot, shifted left by one bit. The lowest bit is <see cref="IsPromised"/>.</summary>
    private ulong _decided;

    /// <summary>
    /// The highest ballot that was promised, or seen in a decision, a read or the vote that creates a key in a range.
    /// No lower ballot gets a vote or a promise. A ballot that was only seen has no record of its own, because no phase
    /// 1 of this object has counted on it.
    /// </summary>
    public readonly Ballot Ballot => Ballot.FromPacked(_ballot);

    /// <summary>Whether the ballot was promised, so that it is durable or is being written.</summary>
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
    /// The last slot that the object's durable state covers. The votes up to it are deleted. Each later slot keeps its
    /// vote with the highest ballot, even if it is decided, because after a power failure the votes may be the only
    /// record of that decision.
    /// </summary>
    public long Truncated;

    /// <summary>The votes after the checkpoint. It may be null if there are none.</summary>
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

    /// <summary>Returns the votes after that slot that fit into the given bytes, and whether no more follow.</summary>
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
        var exists = index >= 0 && Votes![index].Slot == slot;
        vote = exists ? Votes![index] : default;
        return exists;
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
/// <param name="IsLogged">Whether it is in the vote log, and has no record of its own.</param>
internal readonly record struct Vote(long Slot, Ballot Ballot, Proposal Proposal, bool IsLogged = false);

/// <summary>
/// The votes in one object's log, sorted by slot. Almost always, new ones are appended and the first ones are removed.
/// </summary>
internal sealed class ObjectVotes
{
    private readonly List<Vote> _votes = new(1);

    public ObjectKey Object { get; init; }

    /// <summary>The index in the table's list of objects with votes. It is valid while there are votes.</summary>
    public int Index { get; set; }

    /// <summary>Whether <c>UndecidedVotes</c> has a deadline for this object.</summary>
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
