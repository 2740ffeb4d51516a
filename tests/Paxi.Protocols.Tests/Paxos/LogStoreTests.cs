using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>What an acceptor makes of what it finds in its journal.</summary>
public sealed class LogStoreTests
{
    private static readonly Ballot s_ballot = new(1, new ReplicaId(1, 1));

    /// <summary>Found by the swarm, seed 3235: the log with a gap was kept when the snapshot's slot and the watermark were the same.</summary>
    [Fact]
    public void A_snapshot_from_another_replica_covers_a_gap_also_when_later_votes_know_of_it()
    {
        var recovery = Recovery(commit: 20, snapshot: 20, [.. Slots(1, 18), .. Slots(20, 24), .. Slots(58, 62)]);
        var log = new LogStore(recovery, new MemoryJournalStore(), long.MaxValue);
        Assert.Equal((20, 20, 62), (log.Truncated, log.Decided, log.Last));
        Assert.True(log.TryGet(21, out _));
        Assert.False(log.TryGet(20, out _));
    }

    [Fact]
    public void A_snapshot_of_its_own_leaves_the_log_behind_it()
    {
        var log = new LogStore(Recovery(commit: 20, snapshot: 15, Slots(1, 22)), new MemoryJournalStore(), long.MaxValue);
        Assert.Equal((0, 20, 22), (log.Truncated, log.Decided, log.Last));
    }

    [Fact]
    public void A_gap_that_no_snapshot_covers_is_damage()
    {
        var fault = Assert.Throws<JournalException>(() => new LogStore(Recovery(commit: 20, snapshot: 10, [.. Slots(1, 18), .. Slots(20, 24)]), new MemoryJournalStore(), long.MaxValue));
        Assert.Contains("lacks the vote of slot 19, which lies between", fault.Message, StringComparison.Ordinal);
    }

    /// <summary>What is sent of it fits into a frame, whatever the commands are.</summary>
    [Fact]
    public void A_chunk_has_no_more_bytes_than_asked_for_or_a_single_entry()
    {
        var recovery = new LogRecovery { Entries = [.. Slots(1, 4).Select(static slot => new LogEntry(slot, s_ballot, new Batch(1, new byte[slot == 3 ? 900 : 100])))] };

        var log = new LogStore(recovery, new MemoryJournalStore(), long.MaxValue);
        Assert.Equal([1L, 2L], log.Read(1, long.MaxValue, 500).Select(static entry => entry.Slot));
        Assert.Equal([3L], log.Read(3, long.MaxValue, 500).Select(static entry => entry.Slot));
        Assert.Equal([1L, 2L, 3L, 4L], log.Read(1, long.MaxValue, long.MaxValue).Select(static entry => entry.Slot));
    }

    /// <summary>Decided commands past the bound are in the journal alone, and come from there as if nothing was.</summary>
    [Fact]
    public void What_leaves_memory_is_read_from_the_journal()
    {
        var store = new MemoryJournalStore();
        var log = new LogStore(new LogRecovery(), store, memoryBytes: 250);
        for (var slot = 1; slot <= 10; slot++)
        {
            var batch = new Batch(1, Enumerable.Repeat((byte)slot, 100).ToArray());
            log.Put(slot, s_ballot, batch);
            store.Commit([LogJournal.Vote(slot, s_ballot, slot, batch)], static _ => { });
            log.MarkDurable(slot, s_ballot);
            log.AdvanceDecided();
        }

        Assert.Equal(1000, log.Bytes);
        Assert.Equal(200, log.BytesInMemory);
        Assert.Equal(Slots(3, 9).Select(static slot => (slot, (byte)slot)), log.Read(3, 9, long.MaxValue).Select(static entry => (entry.Slot, entry.Batch.Payload.Span[0])));
        Assert.True(log.TryGet(1, out var first));
        Assert.Equal(1, first.Batch.Payload.Span[99]);
        log.DropTo(9);
        Assert.Equal((100, 100), (log.Bytes, log.BytesInMemory));
    }

    /// <summary>A new leader that lacks a few decided slots has them voted on again, and they come back into memory.</summary>
    [Fact]
    public void What_is_voted_on_again_leaves_memory_again()
    {
        var log = new LogStore(new LogRecovery(), new MemoryJournalStore(), memoryBytes: 250);
        var batch = new Batch(1, new byte[100]);
        for (var slot = 1; slot <= 10; slot++)
        {
            log.Put(slot, s_ballot, batch);
            log.MarkDurable(slot, s_ballot);
            log.AdvanceDecided();
        }

        var next = s_ballot.Next(s_ballot.Owner);
        for (var slot = 1; slot <= 8; slot++)
        {
            log.Put(slot, next, batch);
            log.MarkDurable(slot, next);
        }

        Assert.Equal(200, log.BytesInMemory);
    }

    /// <summary>The log may have as much as the state, and more while another replica gets it.</summary>
    [Fact]
    public void A_restart_takes_no_more_of_the_log_into_memory_than_the_bound()
    {
        using var store = new MemoryJournalStore();
        for (var slot = 1; slot <= 50; slot++)
        {
            store.Commit([LogJournal.Vote(slot, s_ballot, slot - 1, new Batch(1, new byte[100]))], static _ => { });
        }

        var recovery = LogJournal.OpenLog(store);
        var read = new List<WeakReference>();
        recovery.Entries = Watch(recovery.Entries);
        var log = new LogStore(recovery, store, memoryBytes: 250);
        Assert.Equal((49, 50, 5000), (log.Decided, log.Last, log.Bytes));
        Assert.Equal(s_ballot, recovery.HighestBallot);
        Assert.InRange(log.BytesInMemory, 100, 300);

        IEnumerable<LogEntry> Watch(IEnumerable<LogEntry> entries)
        {
            foreach (var entry in entries)
            {
                read.Add(new WeakReference(entry.Batch));
                yield return entry;
            }

            GC.Collect();
            Assert.InRange(read.Count(static batch => batch.IsAlive), 1, 8);
        }
    }

    /// <summary>What a replica may say of itself in one number.</summary>
    [Fact]
    public void Durable_is_what_is_on_the_disk_without_a_gap()
    {
        var log = new LogStore(Recovery(commit: 3, snapshot: 2, [.. Slots(1, 5), 7]), new MemoryJournalStore(), long.MaxValue);
        Assert.Equal(5, log.Durable);
        log.Put(6, s_ballot, Batch.NoOp);
        Assert.Equal(5, log.Durable);
        log.MarkDurable(6, s_ballot);
        Assert.Equal(7, log.Durable);

        // Another vote takes the place of one that is there.
        log.Put(5, s_ballot.Next(s_ballot.Owner), Batch.NoOp);
        Assert.Equal(4, log.Durable);
        log.DropTo(9);
        Assert.Equal(9, log.Durable);
    }

    private static long[] Slots(long first, long last) => [.. Enumerable.Range((int)first, (int)(last - first + 1)).Select(slot => (long)slot)];

    private static LogRecovery Recovery(long commit, long snapshot, long[] slots)
    {
        return new LogRecovery { Commit = commit, Snapshot = snapshot, Entries = [.. slots.Select(slot => new LogEntry(slot, s_ballot, Batch.NoOp))] };
    }
}
