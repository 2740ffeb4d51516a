using System.Runtime.InteropServices;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Shared;

namespace Paxi.Actors.Logs;

/// <summary>
/// A replica's log. Up to <see cref="Decided"/> every entry is what was decided and none is missing; above there are votes, and may be gaps. Of the decided entries that are durable the newest are in memory, up to a
/// bound in bytes; older ones are read from the journal when somebody needs them. A role has it as a <see cref="LogKeeper"/>.
/// </summary>
public class LogStore
{
    /// <summary>The log never reaches further than this above <see cref="Truncated"/>; a vote above is refused, and the replica catches up first.</summary>
    public const int LargestWindow = 1 << 22;

    /// <summary>A vote may be this far above the decided slots: far more than all pipelines together can open, so what is above is absurd, or we lag far behind.</summary>
    public const int LargestLead = 1 << 16;

    /// <summary>Bytes of votes above the decided slots, all of which are in memory; see <see cref="HasRoomFor"/>.</summary>
    public const long MostUndecidedBytes = 128 << 20;

    private readonly SlotRing<Vote> _votes;
    private readonly IJournalStore _store;
    private readonly long _memoryBytes;

    /// <summary>Null once the constructor has read the journal.</summary>
    private readonly Action<LogEntry>? _evicted;

    /// <summary>The first slot that may have to leave memory.</summary>
    private long _oldest;

    /// <summary>What <see cref="Durable"/> is at least.</summary>
    private long _durable;

    /// <summary>Of the votes above <see cref="Decided"/>.</summary>
    private long _undecidedBytes;

    /// <summary>The last vote that a read has found damaged and cut off.</summary>
    private (long Slot, Ballot Ballot) _damaged;

    /// <param name="recovery">What <paramref name="store"/> has.</param>
    /// <param name="memoryBytes">Of decided commands that stay in memory.</param>
    /// <param name="evicted">Receives, in order, the decided entries that leave memory during this call.</param>
    /// <exception cref="JournalException">A decided vote is missing, or an undecided one is damaged.</exception>
    internal LogStore(LogRecovery recovery, IJournalStore store, long memoryBytes, Action<LogEntry>? evicted = null)
    {
        (_store, _memoryBytes, _evicted) = (store, memoryBytes, evicted);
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

        _evicted = null;
        HighestBallot = recovery.HighestBallot;
        DecideTo(recovery.Commit);

        DropCovered(recovery.Snapshot);
        if (recovery.Damage is var (damaged, cause))
        {
            // Peers take a slot that is cut off for decided, so this replica never denies a vote that it has lost.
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

    /// <summary>Goes on with one that nobody uses any more, and that is on the disk as it is.</summary>
    /// <param name="snapshot">The slot of the one there.</param>
    internal LogStore(LogStore last, long snapshot)
    {
        (_votes, _store, _memoryBytes) = (last._votes, last._store, last._memoryBytes);
        (_oldest, _durable, Bytes, BytesInMemory) = (last._oldest, last._durable, last.Bytes, last.BytesInMemory);
        (Truncated, Decided, HighestBallot) = (last.Truncated, last.Decided, last.HighestBallot);
        (_undecidedBytes, _damaged) = (last._undecidedBytes, last._damaged);
        for (var slot = Math.Max(_durable + 1, _votes.First); slot <= _votes.Last; slot++)
        {
            MarkDurable(slot, _votes[slot].Ballot);
        }

        DropCovered(snapshot);
    }

    /// <summary>Votes up to this slot are gone.</summary>
    public long Truncated { get; private set; }

    /// <summary>Every slot up to this one is decided, and known.</summary>
    public long Decided { get; private set; }

    /// <summary>Of all entries that were ever taken in since the process began, or that the journal had then; zero when there was none.</summary>
    public Ballot HighestBallot { get; private set; }

    /// <summary>Every slot up to this one is on the disk, as a vote or in a snapshot.</summary>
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

    /// <summary>Bytes of all batches in it.</summary>
    public long Bytes { get; private set; }

    /// <summary>Bytes of those that are in memory.</summary>
    internal long BytesInMemory { get; private set; }

    /// <summary>Whether a vote for the slot may be taken.</summary>
    public bool CanHold(long slot) => _votes.CanHold(slot) && slot <= Decided + LargestLead;

    /// <summary>
    /// As <see cref="CanHold"/>, and within <see cref="MostUndecidedBytes"/>: a replica that cannot fill a gap would keep
    /// all that comes behind it. There is always room for the next slot, and in the place of a vote, so the log goes on.
    /// </summary>
    public bool HasRoomFor(long slot) =>
        CanHold(slot) && (_undecidedBytes < MostUndecidedBytes || slot <= Decided + 1
            || (_votes.Contains(slot) && _votes[slot].IsThere));

    /// <summary>The vote of the slot; false when there is none, or none any more.</summary>
    public bool TryGet(long slot, out LogEntry entry)
    {
        if (_votes.Contains(slot) && _votes[slot] is { IsThere: true } vote && (vote.Batch ?? Load(slot)) is { } batch)
        {
            entry = new LogEntry(slot, vote.Ballot, batch);
            return true;
        }

        entry = default;
        return false;
    }

    /// <summary>Takes the vote in; it is not durable yet.</summary>
    public void Put(long slot, Ballot ballot, Batch batch)
    {
        ref var vote = ref _votes.Set(slot);
        HighestBallot = Ballot.Max(HighestBallot, ballot);
        Bytes += batch.Payload.Length - vote.Length;
        _undecidedBytes += slot > Decided ? batch.Payload.Length - vote.Length : 0;
        BytesInMemory += batch.Payload.Length - (vote.Batch?.Payload.Length ?? 0);
        vote = new Vote(ballot, Compact(batch), batch.Payload.Length, IsDurable: false);
        _durable = Math.Min(_durable, slot - 1);
        _oldest = Math.Min(_oldest, slot);
    }

    /// <summary>The write of this vote is durable; a vote that has replaced it meanwhile is not.</summary>
    public void MarkDurable(long slot, Ballot ballot)
    {
        if (_votes.Contains(slot) && _votes[slot] is { IsThere: true } vote && vote.Ballot == ballot)
        {
            _votes[slot] = vote with { IsDurable = true };
            Forget();
        }
    }

    /// <summary>Whether the vote that stands in the slot is on disk.</summary>
    public bool IsDurable(long slot) => _votes.Contains(slot) && _votes[slot].IsDurable;

    /// <summary>The next slot is decided, and the vote there is for the decided command.</summary>
    public void AdvanceDecided()
    {
        if (!_votes.Contains(Decided + 1) || _votes[Decided + 1].Batch is null)
        {
            throw new InvariantException("the decided slots have no gap",
                $"slot {Decided + 1} would be decided without an entry");
        }

        DecideTo(Decided + 1);
        Forget();
    }

    /// <summary>The ballot of the slot's vote, without reading the journal; zero if there is no vote.</summary>
    internal Ballot BallotAt(long slot) =>
        _votes.Contains(slot) ? _votes[slot].Ballot : slot == _damaged.Slot ? _damaged.Ballot : Ballot.Zero;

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

    /// <summary>Forgets everything up to and with the slot.</summary>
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

    /// <summary>Up to where the log may go when a snapshot covers <paramref name="snapshot"/>: the last slots before it stay, within both bounds.</summary>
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
    /// The entries from a slot on, at most up to <paramref name="last"/> and with that many bytes; at least one, if
    /// there is any.
    /// </summary>
    public List<LogEntry> Read(long first, long last, long bytes)
    {
        var entries = new List<LogEntry>();
        var size = 0L;
        var stored = Enumerable.Empty<LogEntry>().GetEnumerator();
        for (var slot = Math.Max(first, _votes.First); slot <= Math.Min(last, _votes.Last); slot++)
        {
            var vote = _votes[slot];
            if (!vote.IsThere)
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
                // All up to this slot is cut off now.
                entries.Clear();
                size = 0;
            }
        }

        stored.Dispose();
        return entries;
    }

    /// <summary>A decided entry cannot be read: whether to cut the log off there. Otherwise the read throws.</summary>
    private protected virtual bool DropsDamaged(long slot, JournalException damage) => false;

    private Batch? Load(long slot) => Read(slot, slot, long.MaxValue) is [var entry] ? entry.Batch : null;

    /// <summary>The batch of a decided entry that has left memory; null if it is damaged, and cut off now.</summary>
    /// <param name="stored">Is used if its next entry is that of the slot, and else replaced.</param>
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
            if (!damage.IsDamage || !DropsDamaged(slot, damage))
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

    /// <summary>The oldest decided commands leave memory when there are too many bytes of them; they are in the journal.</summary>
    private void Forget()
    {
        _oldest = Math.Max(_oldest, _votes.First);
        for (; BytesInMemory > _memoryBytes && _oldest <= Decided && _votes.Contains(_oldest); _oldest++)
        {
            ref var vote = ref _votes[_oldest];
            if (!vote.IsDurable)
            {
                return;
            }

            if (vote.Batch is { } batch)
            {
                _evicted?.Invoke(new LogEntry(_oldest, vote.Ballot, batch));
                BytesInMemory -= batch.Payload.Length;
            }

            vote = vote with { Batch = null };
        }
    }

    /// <summary>A snapshot that came from another replica, and a stop before the log behind it was dropped; votes after that may have brought the watermark up to it.</summary>
    private void DropCovered(long snapshot)
    {
        if (snapshot > Decided || FirstMissing() <= snapshot)
        {
            DropTo(snapshot);
        }
    }

    /// <summary>The first slot above what was cut off without a vote; at most one above the decided ones.</summary>
    private long FirstMissing()
    {
        var slot = Truncated + 1;
        while (slot <= Decided && _votes.Contains(slot) && _votes[slot].IsThere)
        {
            slot++;
        }

        return slot;
    }

    /// <summary>
    /// A batch that came over the wire is a slice of what it came in, which may be a thousand times as long; kept for as long as the log is, it would keep all of that.
    /// </summary>
    private static Batch Compact(Batch batch) =>
        MemoryMarshal.TryGetArray(batch.Payload, out var segment)
        && segment.Array!.Length > (2 * batch.Payload.Length) + 1024
            ? new Batch(batch.Count, batch.Payload.ToArray())
            : batch;

    /// <param name="Batch">Null where there is no vote, and where it is in the journal alone.</param>
    /// <param name="Length">Of the batch, bytes.</param>
    private readonly record struct Vote(Ballot Ballot, Batch? Batch, int Length, bool IsDurable)
    {
        public bool IsThere => !Ballot.IsZero;
    }
}
