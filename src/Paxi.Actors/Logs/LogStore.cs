using System.Runtime.InteropServices;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// The in-memory view of a replica's log. Roles use it through <see cref="LogKeeper"/>, which writes the journal. A
/// slot is a log index, a ballot corresponds to a Raft term, and a vote is an entry that this replica has accepted.
/// <para>
/// The slots up to <see cref="Truncated"/> are deleted. From there to <see cref="Decided"/>, every slot has its decided
/// entry. Later slots have votes that may still be replaced, and may have gaps. Above a memory limit, the oldest
/// decided and durable batches are evicted, and read from the journal on demand.
/// </para>
/// </summary>
public class LogStore
{
    /// <summary>The maximum number of slots after <see cref="Truncated"/>. Later votes are refused.</summary>
    public const int LargestWindow = 1 << 22;

    /// <summary>
    /// The maximum number of slots after <see cref="Decided"/>. It exceeds all pipelines together, so a later vote is
    /// invalid, or this replica must catch up first.
    /// </summary>
    public const int LargestLead = 1 << 16;

    /// <summary>The maximum bytes of undecided votes, which stay in memory. See <see cref="HasRoomFor"/>.</summary>
    public const long MostUndecidedBytes = 128 << 20;

    private readonly SlotRing<Vote> _votes;
    private readonly IJournalStore _store;
    private readonly long _memoryBytes;

    /// <summary>Null once the constructor has read the journal.</summary>
    private readonly Action<LogEntry>? _onEvicted;

    /// <summary>The next slot to consider for eviction.</summary>
    private long _nextToEvict;

    /// <summary>A lower bound of <see cref="Durable"/>, which advances it on demand.</summary>
    private long _durable;

    private long _undecidedBytes;

    /// <summary>The last vote that a read has found damaged and truncated.</summary>
    private (long Slot, Ballot Ballot) _damaged;

    /// <param name="recovery">The log that was found in <paramref name="store"/>.</param>
    /// <param name="memoryBytes">The bytes of batches in memory above which decided ones are evicted.</param>
    /// <param name="evicted">Receives, in order, the decided entries that leave memory during this call.</param>
    /// <exception cref="JournalException">A decided vote is missing, or an undecided one is damaged.</exception>
    internal LogStore(LogRecovery recovery, IJournalStore store, long memoryBytes, Action<LogEntry>? evicted = null)
    {
        (_store, _memoryBytes, _onEvicted) = (store, memoryBytes, evicted);
        Truncated = recovery.Truncated;
        Decided = Math.Max(recovery.Commit, Truncated);
        _durable = Truncated;
        _votes = new SlotRing<Vote>(Truncated + 1, LargestWindow);
        foreach (var entry in recovery.Entries)
        {
            if (_votes.CanHold(entry.Slot))
            {
                Put(entry.Slot, entry.Ballot, entry.Batch);
                DecideTo(recovery.Commit);
                MarkDurable(entry.Slot, entry.Ballot);
            }
        }

        _onEvicted = null;
        HighestBallot = recovery.HighestBallot;
        DecideTo(recovery.Commit);

        DropCovered(recovery.Snapshot);
        if (recovery.Damage is var (damaged, cause))
        {
            // An acceptor must never deny a vote that it has cast. It can report a lost decided entry as truncated,
            // because peers then treat the slot as decided and fetch it. No such answer exists for an undecided vote.
            DropTo(damaged <= Decided ? damaged : throw new JournalException(
                $"the vote in slot {damaged} is damaged and not known to be decided, so it cannot be repaired; "
                + $"replace this node: {cause.Message}", cause));
        }

        if (FirstMissing() is var missing && missing <= Decided)
        {
            throw new JournalException($"the journal lacks the vote of slot {missing}, which lies between {Truncated}, "
                + $"the last truncated slot, and {Decided}, the last decided slot");
        }
    }

    /// <summary>Takes over the log of the previous epoch, whose writes must all be durable.</summary>
    /// <param name="snapshot">The slot of the durable snapshot.</param>
    internal LogStore(LogStore last, long snapshot)
    {
        (_votes, _store, _memoryBytes) = (last._votes, last._store, last._memoryBytes);
        (_nextToEvict, _durable, Bytes, BytesInMemory) =
            (last._nextToEvict, last._durable, last.Bytes, last.BytesInMemory);
        (Truncated, Decided, HighestBallot) = (last.Truncated, last.Decided, last.HighestBallot);
        (_undecidedBytes, _damaged) = (last._undecidedBytes, last._damaged);
        for (var slot = Math.Max(_durable + 1, _votes.First); slot <= _votes.Last; slot++)
        {
            MarkDurable(slot, _votes[slot].Ballot);
        }

        DropCovered(snapshot);
    }

    /// <summary>The last deleted slot. Every slot up to it is decided.</summary>
    public long Truncated { get; private set; }

    /// <summary>The commit index: every slot up to this one is decided, and is in the log or truncated.</summary>
    public long Decided { get; private set; }

    /// <summary>The highest ballot of any entry that was recovered or added; zero if there was none.</summary>
    public Ballot HighestBallot { get; private set; }

    /// <summary>Every slot up to this one has a durable entry, or is truncated.</summary>
    public long Durable
    {
        get
        {
            while (IsDurable(_durable + 1))
            {
                _durable++;
            }

            return _durable;
        }
    }

    /// <summary>The highest slot with a vote, or the last decided one.</summary>
    public long Last => Math.Max(_votes.Last, Decided);

    /// <summary>The bytes of all batches in the log, including evicted ones.</summary>
    public long Bytes { get; private set; }

    internal long BytesInMemory { get; private set; }

    /// <summary>Whether the slot is within the range in which the log accepts votes.</summary>
    public bool CanHold(long slot) => _votes.CanHold(slot) && slot <= Decided + LargestLead;

    /// <summary>
    /// Like <see cref="CanHold"/>, but also applies <see cref="MostUndecidedBytes"/>, because a replica that cannot
    /// fill a gap would otherwise keep all later votes in memory. The first undecided slot and the replacement of a
    /// vote always fit, so the log can still advance.
    /// </summary>
    public bool HasRoomFor(long slot) =>
        CanHold(slot) && (_undecidedBytes < MostUndecidedBytes || IsExemptFromByteLimit(slot));

    /// <summary>Gets the entry in a slot. Returns false if the slot is empty or truncated.</summary>
    public bool TryGet(long slot, out LogEntry entry)
    {
        if (_votes.Contains(slot) && _votes[slot] is { Exists: true } vote && (vote.Batch ?? Load(slot)) is { } batch)
        {
            entry = new LogEntry(slot, vote.Ballot, batch);
            return true;
        }

        entry = default;
        return false;
    }

    /// <summary>Adds or replaces a vote in memory. The caller writes it to the journal.</summary>
    public void Put(long slot, Ballot ballot, Batch batch)
    {
        ref var vote = ref _votes.Set(slot);
        HighestBallot = Ballot.Max(HighestBallot, ballot);
        Bytes += batch.Payload.Length - vote.Length;
        _undecidedBytes += slot > Decided ? batch.Payload.Length - vote.Length : 0;
        BytesInMemory += batch.Payload.Length - (vote.Batch?.Payload.Length ?? 0);
        vote = new Vote(ballot, Compact(batch), batch.Payload.Length, IsDurable: false);
        _durable = Math.Min(_durable, slot - 1);
        _nextToEvict = Math.Min(_nextToEvict, slot);
    }

    /// <summary>Marks a vote as durable, unless a vote of another ballot has replaced it.</summary>
    public void MarkDurable(long slot, Ballot ballot)
    {
        if (_votes.Contains(slot) && _votes[slot] is { Exists: true } vote && vote.Ballot == ballot)
        {
            _votes[slot] = vote with { IsDurable = true };
            Evict();
        }
    }

    /// <summary>Whether the current vote in the slot is durable.</summary>
    public bool IsDurable(long slot) => _votes.Contains(slot) && _votes[slot].IsDurable;

    /// <summary>Advances the commit index by one slot, whose vote must be for the decided batch.</summary>
    public void AdvanceDecided()
    {
        if (!_votes.Contains(Decided + 1) || _votes[Decided + 1].Batch is null)
        {
            throw new InvariantException("the decided slots have no gap",
                $"slot {Decided + 1} would be decided without an entry");
        }

        DecideTo(Decided + 1);
        Evict();
    }

    /// <summary>The ballot of the slot's vote, without reading the journal; zero if there is no vote.</summary>
    internal Ballot BallotAt(long slot)
    {
        if (_votes.Contains(slot))
        {
            return _votes[slot].Ballot;
        }

        return slot == _damaged.Slot ? _damaged.Ballot : Ballot.Zero;
    }

    /// <summary>Forgets the votes from this undecided slot on. The caller deletes them from the journal.</summary>
    internal void DropFrom(long slot)
    {
        if (slot <= Decided)
        {
            throw new InvariantException("a decided slot never changes",
                $"the log would be cut off from slot {slot} on, with {Decided} decided");
        }

        var bytes = 0L;
        for (var dropped = slot; dropped <= _votes.Last; dropped++)
        {
            bytes += _votes[dropped].Length;
        }

        (Bytes, BytesInMemory, _undecidedBytes) = (Bytes - bytes, BytesInMemory - bytes, _undecidedBytes - bytes);
        _votes.DropFrom(slot);
        _durable = Math.Min(_durable, slot - 1);
    }

    /// <summary>Truncates the log in memory up to and including this slot, which must be decided.</summary>
    internal void DropTo(long slot)
    {
        DecideTo(slot);
        for (var dropped = _votes.First; dropped <= Math.Min(slot, _votes.Last); dropped++)
        {
            Bytes -= _votes[dropped].Length;
            BytesInMemory -= _votes[dropped].Batch?.Payload.Length ?? 0;
        }

        _votes.DropTo(slot);
        Truncated = Math.Max(Truncated, slot);
        _durable = Math.Max(_durable, Truncated);
    }

    /// <summary>
    /// Returns the last slot to truncate after a snapshot, so that at most this many slots and bytes remain before it.
    /// </summary>
    internal long Retain(long snapshot, int slots, long bytes)
    {
        var keep = snapshot;
        var kept = 0L;
        while (keep > Truncated && snapshot - keep < slots)
        {
            kept += _votes.Contains(keep) ? LogEntry.Overhead + _votes[keep].Length : 0;
            if (kept > bytes)
            {
                break;
            }

            keep--;
        }

        return keep;
    }

    /// <summary>
    /// Reads the entries in a range of slots, inclusive, and skips gaps. It stops before it exceeds
    /// <paramref name="bytes"/>, but always returns the first entry.
    /// </summary>
    public List<LogEntry> Read(long first, long last, long bytes)
    {
        var entries = new List<LogEntry>();
        var size = 0L;
        var stored = Enumerable.Empty<LogEntry>().GetEnumerator();
        for (var slot = Math.Max(first, _votes.First); slot <= Math.Min(last, _votes.Last); slot++)
        {
            var vote = _votes[slot];
            if (!vote.Exists)
            {
                continue;
            }

            size += LogEntry.Overhead + vote.Length;
            if (size > bytes && entries.Count > 0)
            {
                break;
            }

            if ((vote.Batch ?? Load(slot, ref stored)) is { } batch)
            {
                entries.Add(new LogEntry(slot, vote.Ballot, batch));
            }
            else
            {
                // The entry was damaged, so the log is now truncated up to this slot.
                entries.Clear();
                size = 0;
            }
        }

        stored.Dispose();
        return entries;
    }

    private bool IsExemptFromByteLimit(long slot) =>
        slot <= Decided + 1 || (_votes.Contains(slot) && _votes[slot].Exists);

    /// <summary>On true, the log is truncated up to the damaged decided entry. On false, the read throws.</summary>
    private protected virtual bool TryRequestRepair(long slot, JournalException damage) => false;

    private Batch? Load(long slot) => Read(slot, slot, long.MaxValue) is [var entry] ? entry.Batch : null;

    /// <summary>Reads an evicted batch. Returns null if it was damaged, and the log is now truncated.</summary>
    /// <param name="stored">A cursor in the journal. It is replaced unless its next entry is in this slot.</param>
    private Batch? Load(long slot, ref IEnumerator<LogEntry> stored)
    {
        try
        {
            if (!(stored.MoveNext() && stored.Current.Slot == slot))
            {
                stored.Dispose();
                stored = LogJournal.ReadEntries(_store, slot).GetEnumerator();
                if (!stored.MoveNext() || stored.Current.Slot != slot)
                {
                    throw new JournalException($"the journal lacks the vote of slot {slot}") { IsDamage = true };
                }
            }

            return stored.Current.Batch;
        }
        catch (JournalException damage)
        {
            stored.Dispose();
            if (!damage.IsDamage || !TryRequestRepair(slot, damage))
            {
                throw;
            }

            _damaged = (slot, BallotAt(slot));
            DropTo(slot);
            return null;
        }
    }

    private void DecideTo(long slot)
    {
        for (var next = Math.Max(Decided + 1, _votes.First); next <= Math.Min(slot, _votes.Last); next++)
        {
            _undecidedBytes -= _votes[next].Length;
        }

        Decided = Math.Max(Decided, slot);
    }

    /// <summary>Evicts the oldest decided and durable batches while memory exceeds its limit.</summary>
    private void Evict()
    {
        _nextToEvict = Math.Max(_nextToEvict, _votes.First);
        for (; BytesInMemory > _memoryBytes && _nextToEvict <= Decided && _votes.Contains(_nextToEvict); _nextToEvict++)
        {
            ref var vote = ref _votes[_nextToEvict];
            if (!vote.IsDurable)
            {
                return;
            }

            if (vote.Batch is { } batch)
            {
                _onEvicted?.Invoke(new LogEntry(_nextToEvict, vote.Ballot, batch));
                BytesInMemory -= batch.Payload.Length;
            }

            vote = vote with { Batch = null };
        }
    }

    /// <summary>
    /// Truncates the log up to the snapshot, unless it has the decided entries of all covered slots. It lacks some if
    /// the replica stopped between installing a peer's snapshot and truncating the log. Later votes may have raised the
    /// stored commit index since, so gaps are checked too.
    /// </summary>
    private void DropCovered(long snapshot)
    {
        if (snapshot > Decided || FirstMissing() <= snapshot)
        {
            DropTo(snapshot);
        }
    }

    /// <summary>The first decided slot that lacks its entry, or else the first undecided slot.</summary>
    private long FirstMissing()
    {
        var slot = Truncated + 1;
        while (slot <= Decided && _votes.Contains(slot) && _votes[slot].Exists)
        {
            slot++;
        }

        return slot;
    }

    /// <summary>
    /// Copies a batch that is a small slice of a receive buffer, so that the log does not keep the whole buffer alive.
    /// </summary>
    private static Batch Compact(Batch batch) =>
        MemoryMarshal.TryGetArray(batch.Payload, out var segment)
        && segment.Array!.Length > (2 * batch.Payload.Length) + 1024
            ? new Batch(batch.Count, batch.Payload.ToArray())
            : batch;

    /// <param name="Batch">Null if the slot has no vote, or the batch was evicted.</param>
    /// <param name="Length">The size of the batch in bytes, also after an eviction.</param>
    private readonly record struct Vote(Ballot Ballot, Batch? Batch, int Length, bool IsDurable)
    {
        public bool Exists => !Ballot.IsZero;
    }
}
