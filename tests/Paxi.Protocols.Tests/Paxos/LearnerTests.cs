using System.Security.Cryptography;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>The learner, with snapshots every four slots.</summary>
public sealed class LearnerTests()
    : RoleSpec(PaxosRoles.Learner, "snapshot.every-slots = 4, snapshot.chunk-bytes = 64, retransmit-interval = 100ms")
{
    private const ulong Session = 1;
    private static readonly Ballot Leader = Ballot(1, Second);
    private static readonly Ballot s_own = Ballot(2, First);

    [Fact]
    public void It_executes_each_slot_once_and_in_order()
    {
        Learn(1);
        Learn(1);
        Learn(3);
        Learn(2);
        Assert.Equal(["decided 1", "executed 1", "decided 2", "executed 2"], Observed);
    }

    [Fact]
    public void Only_the_replica_that_proposed_hands_out_results()
    {
        Learn(1);
        Assert.Empty(Answers());
        Learn(2, isOwn: true);
        Assert.Single(Answers());
    }

    [Fact]
    public void Missing_entries_are_requested_from_the_replica_that_announced_the_commit()
    {
        Tell(new CommitSeen(3, Third));
        Assert.Equal(1, Assert.Single(Sent<CatchUp>(Third)).FirstSlot);
        Receive(new CatchUpEntries(Third, 0, 3, [Entry(1), Entry(2), Entry(3)]));
        Assert.Equal("3", Status("executed"));
        Assert.Equal("none", Status("catch_up"));
        Assert.Equal(3, Assert.Single(Told<Learned>()).Entries.Count);
        Assert.Equal(3, Assert.Single(Told<LearnedTo>()).Slot);
    }

    /// <summary>
    /// A new leader that is still in phase 1 executes what the watermark of the one before tells, and proposes those slots again. Where they are cut off nobody votes: unless it learns that they are
    /// decided, it proposes them for ever.
    /// </summary>
    [Fact]
    public void The_leader_learns_the_executed_slot_when_a_peer_has_compacted_up_to_it()
    {
        Learn(1);
        Learn(2);
        Assert.Empty(Told<LearnedTo>());
        Receive(new CatchUpEntries(Third, 2, 2, []));
        Assert.Equal(2, Assert.Single(Told<LearnedTo>()).Slot);
        Assert.Empty(Sent<CatchUp>());
    }

    /// <summary>While the members change, the learner asks for slots that are only voted for; that leader must decide them.</summary>
    [Fact]
    public void The_leader_is_told_so_also_while_a_catch_up_goes_on()
    {
        Learn(1);
        Learn(2);
        Tell(new CommitSeen(9, Third));
        Receive(new CatchUpEntries(Third, 2, 2, []));
        Assert.Equal(2, Assert.Single(Told<LearnedTo>()).Slot);
    }

    [Fact]
    public void It_asks_for_chunk_after_chunk()
    {
        Tell(new CommitSeen(3, Third));
        Sent<CatchUp>();
        Receive(new CatchUpEntries(Third, 0, 3, [Entry(1), Entry(2)]));
        Assert.Equal(3, Assert.Single(Sent<CatchUp>(Third)).FirstSlot);
    }

    [Fact]
    public void It_asks_another_when_one_is_silent()
    {
        Tell(new CommitSeen(3, Second));
        Assert.Single(Sent<CatchUp>(Second));
        Advance(150);
        Assert.Single(Sent<CatchUp>(Third));
    }

    /// <summary>Of five replicas four may lack what the fifth has.</summary>
    [Fact]
    public void It_asks_the_next_one_when_one_has_nothing()
    {
        Tell(new CommitSeen(3, Second));
        Assert.Single(Sent<CatchUp>(Second));
        Receive(new CatchUpEntries(Second, 0, 0, []));
        Advance(150);
        Assert.Single(Sent<CatchUp>(Third));
    }

    /// <summary>Over a link that is longer than the wait all answers come when another replica has been asked already.</summary>
    [Fact]
    public void A_peer_that_reports_a_compacted_log_late_is_asked_for_its_snapshot()
    {
        Tell(new CommitSeen(9, Second));
        Advance(150);
        Assert.Single(Sent<CatchUp>(Third));
        Receive(new CatchUpEntries(Second, 8, 9, []));
        Assert.Single(Sent<SnapshotRequest>(Second));
        Receive(new CatchUpEntries(Third, 0, 0, []));
        Assert.Empty(Sent<SnapshotRequest>(Third));
    }

    /// <summary>And one that had a part late has the rest, too.</summary>
    [Fact]
    public void A_peer_that_has_sent_some_entries_is_asked_for_the_rest()
    {
        Tell(new CommitSeen(3, Second));
        Advance(150);
        Sent<CatchUp>();
        Receive(new CatchUpEntries(Second, 0, 3, [Entry(1), Entry(2)]));
        Assert.Equal(3, Assert.Single(Sent<CatchUp>(Second)).FirstSlot);
    }

    [Fact]
    public void It_gives_up_when_nobody_has_it_and_begins_again_when_told()
    {
        Tell(new CommitSeen(long.MaxValue, Second));
        Advance(5000);
        Assert.Equal("none", Status("catch_up"));
        Assert.InRange(Sent<CatchUp>().Count, 2, 8);
        Tell(new CommitSeen(3, Second));
        Assert.Single(Sent<CatchUp>());
    }

    /// <summary>An entry that its sender does not know to be decided decides nothing here.</summary>
    [Fact]
    public void An_entry_above_the_senders_watermark_is_not_executed()
    {
        Tell(new CommitSeen(2, Third));
        Receive(new CatchUpEntries(Third, 0, 1, [Entry(1), Entry(2)]));
        Assert.Equal("1", Status("executed"));
    }

    [Fact]
    public void A_snapshot_is_durable_before_the_log_may_go()
    {
        Node.Disk.Stall(TimeSpan.FromMilliseconds(50));
        for (var slot = 1; slot <= 5; slot++)
        {
            Learn(slot);
        }

        Advance(40);
        Assert.Empty(Told<SnapshotDurable>());
        Advance(60);
        Assert.Equal(4, Assert.Single(Told<SnapshotDurable>()).Slot);
    }

    [Fact]
    public void A_restart_begins_at_the_snapshot()
    {
        for (var slot = 1; slot <= 5; slot++)
        {
            Learn(slot);
        }

        Advance(100);
        Observed.Clear();
        CrashAndStart();
        Assert.Equal(["restored 4"], Observed);
        Learn(5);
        Read(5);
        Assert.Equal("5", ValueOf(Assert.Single(Answers())));
    }

    [Fact]
    public void A_lagging_replica_takes_a_snapshot_chunk_by_chunk_and_goes_on_behind_it()
    {
        var (slot, snapshot) = SnapshotOfAnother();
        Tell(new CommitSeen(slot + 1, Third));
        Receive(new CatchUpEntries(Third, slot, slot + 1, []));
        Download(snapshot, slot, Third);
        Assert.Contains($"restored {slot}", Observed);
        Assert.Empty(Told<SnapshotDurable>());

        Advance(100);
        Assert.Equal(slot, Assert.Single(Told<SnapshotDurable>()).Slot);
        Assert.Equal(slot + 1, Sent<CatchUp>(Third)[^1].FirstSlot);
        Read(slot);
        Assert.Equal($"{slot}", ValueOf(Assert.Single(Answers())));
    }

    /// <summary>While it is on its way to the disk nothing behind it is executed, so the leader must know.</summary>
    [Fact]
    public void The_leader_is_told_when_a_snapshot_begins_to_be_written_and_when_it_is_durable()
    {
        Node.Disk.Stall(TimeSpan.FromMilliseconds(50));
        Install(Third);
        Assert.True(Assert.Single(Told<Installing>()).IsUnderWay);
        Assert.Equal("snapshot 8 to the disk", Status("catch_up"));
        Advance(40);
        Assert.Empty(Told<Installing>());
        Advance(60);
        Assert.False(Assert.Single(Told<Installing>()).IsUnderWay);
    }

    /// <summary>Until the snapshot has what the log lacks, nothing is executed that the log could not follow.</summary>
    [Fact]
    public void Executed_slots_that_the_log_lacks_are_saved_in_a_snapshot()
    {
        Learn(1);
        Learn(2, isOwn: true);
        Tell(LogBehind.Instance);
        Tell(LogBehind.Instance);
        Learn(3);
        Assert.True(Assert.Single(Told<Installing>()).IsUnderWay);
        Assert.Equal("2", Status("executed"));

        Advance(100);
        Assert.Equal(2, Assert.Single(Told<SnapshotDurable>()).Slot);
        Assert.False(Assert.Single(Told<Installing>()).IsUnderWay);
        Assert.Equal(3, Assert.Single(Sent<CatchUp>()).FirstSlot);
        Tell(LogBehind.Instance);
        Assert.Empty(Told<Installing>());
    }

    /// <summary>Somebody waits for the results, whatever way the slot comes in the end.</summary>
    [Fact]
    public void What_was_decided_here_while_a_snapshot_is_written_is_answered_when_it_is_executed()
    {
        Install(Third);
        Learn(9, isOwn: true);
        Learn(10, isOwn: true);
        Assert.Empty(Answers());
        Advance(100);
        Receive(new CatchUpEntries(Third, 8, 10, [Entry(9), Entry(10)]));
        Assert.Equal([9L, 10L], Answers().Select(static answer => answer.Slot));
        Assert.Equal("0", Status("unanswered"));
    }

    /// <summary>A snapshot brings no results with it; sessions have them.</summary>
    [Fact]
    public void An_awaited_slot_that_a_snapshot_covers_is_counted_as_unanswered()
    {
        Learn(3, isOwn: true);
        Install(Second);
        Assert.Equal("1", Status("unanswered"));
        Assert.Empty(Answers());
    }

    /// <summary>The same slot may be decided by two leaders, and the clients of the second wait for it.</summary>
    [Fact]
    public void An_already_executed_command_is_answered_from_its_session()
    {
        Learn(1);
        Assert.Empty(Answers());
        Learn(1, isOwn: true);
        Assert.Equal(1, Assert.Single(Answers()).Slot);
        Assert.Equal("1", Status("commands"));
    }

    [Fact]
    public void A_leader_that_cannot_execute_what_it_decides_is_told_after_two_election_timeouts()
    {
        Learn(2, isOwn: true);
        Advance(900);
        Learn(3, isOwn: true);
        Assert.Empty(Told<LearnerLate>());
        Advance(110);
        Assert.Equal(s_own, Assert.Single(Told<LearnerLate>()).Ballot);
    }

    [Fact]
    public void A_leader_whose_learner_has_caught_up_is_not_late()
    {
        Learn(2, isOwn: true);
        Advance(500);
        Learn(1, isOwn: true);
        Learn(2, isOwn: true);
        Advance(5_000);
        Assert.Empty(Told<LearnerLate>());
        Assert.Equal(2, Answers().Count);
    }

    /// <summary>The barrier alone may lie far behind what the leader has decided and a quorum read has seen.</summary>
    [Fact]
    public void A_lease_read_waits_for_everything_that_was_decided_here()
    {
        Learn(1, isOwn: true);
        Learn(3, isOwn: true);
        Answers();
        Tell(new ReadAt(Block(1, Body(new Get("k"))), 1, World.Now + TimeSpan.FromSeconds(1), IsLeased: true));
        Assert.Empty(Answers());
        Receive(new CatchUpEntries(Second, 0, 3, [Entry(2), Entry(3)]));
        Assert.Equal("3", ValueOf(Answers()[^1]));
    }

    [Fact]
    public void A_damaged_snapshot_is_not_installed_and_another_replica_is_asked()
    {
        var (slot, snapshot) = SnapshotOfAnother();
        var damaged = snapshot.ToArray();
        damaged[damaged.Length / 2] ^= 1;
        Tell(new CommitSeen(slot, Third));
        Receive(new CatchUpEntries(Third, slot, slot, []));
        Download(damaged, slot, Third, SHA256.HashData(snapshot.Span));
        Assert.Equal("0", Status("executed"));
        Assert.Equal("1", Status("refused"));
        Advance(150);
        Assert.NotEmpty(Sent<CatchUp>());
    }

    [Fact]
    public void A_download_goes_on_where_it_stood_with_another_replica()
    {
        var (slot, snapshot) = SnapshotOfAnother();
        Tell(new CommitSeen(slot, Third));
        Receive(new CatchUpEntries(Third, slot, slot, []));
        Sent<SnapshotRequest>();
        Receive(Chunk(snapshot, slot, 0, Third));
        var asked = Sent<SnapshotRequest>(Third);
        Assert.Equal(Enumerable.Range(1, asked.Count).Select(static number => 64L * number), asked.Select(static request => request.Offset));
        Receive(Chunk(snapshot, slot, 64, Third));
        Advance(5_000);
        Assert.All(Sent<SnapshotRequest>(Second), request => Assert.True(request.Slot == slot && request.Offset >= 128));
        Assert.Contains($"snapshot {slot} from", Status("catch_up"), StringComparison.Ordinal);
    }

    /// <summary>The next one, which was asked meanwhile, may be down, and has another snapshot if not.</summary>
    [Fact]
    public void A_peer_that_sends_the_first_chunk_late_is_asked_for_the_rest()
    {
        var (slot, snapshot) = SnapshotOfAnother();
        Tell(new CommitSeen(slot, Second));
        Receive(new CatchUpEntries(Second, slot, slot, []));
        Advance(150);
        Assert.Single(Sent<SnapshotRequest>(Third));
        Sent<SnapshotRequest>();
        Receive(Chunk(snapshot, slot, 0, Second));
        Assert.Empty(Sent<SnapshotRequest>(Third));
        Assert.NotEmpty(Sent<SnapshotRequest>(Second));
    }

    /// <summary>Votes that come late may bring what the snapshot was for. What is still missing is behind it then, and no part of it helps.</summary>
    [Fact]
    public void A_snapshot_that_the_log_has_overtaken_is_given_up()
    {
        var (slot, snapshot) = SnapshotOfAnother();
        Tell(new CommitSeen(20, Third));
        Receive(new CatchUpEntries(Third, slot, 20, []));
        Receive(Chunk(snapshot, slot, 0, Third));
        Assert.True(Assert.Single(Told<Installing>()).IsUnderWay);
        for (var learned = 1; learned <= 10; learned++)
        {
            Learn(learned);
        }

        Sent<CatchUp>();
        Download(snapshot, slot, Third);
        Advance(250);
        Assert.False(Assert.Single(Told<Installing>()).IsUnderWay);
        Assert.Equal(11, Sent<CatchUp>()[0].FirstSlot);
    }

    /// <summary>The sender falls silent. The next replica has only an old snapshot, so it has the log.</summary>
    [Fact]
    public void A_download_ends_where_the_next_replica_has_the_log_instead()
    {
        var (old, snapshot) = SnapshotOfAnother();
        for (var slot = 1; slot <= 10; slot++)
        {
            Learn(slot);
        }

        Advance(10);
        Tell(new CommitSeen(20, Third));
        Receive(new CatchUpEntries(Third, 20, 20, []));
        Receive(Chunk(snapshot, 20, 0, Third));
        Assert.True(Assert.Single(Told<Installing>()).IsUnderWay);
        World.Run(() => Sent<SnapshotRequest>(Second).Count > 0, TimeSpan.FromSeconds(10));
        Assert.StartsWith("snapshot 20 from 1.2", Status("catch_up"), StringComparison.Ordinal);

        Receive(Chunk(snapshot, old, 0, Second));
        Assert.False(Assert.Single(Told<Installing>()).IsUnderWay);
        Tell(new CommitSeen(20, Second));
        Assert.Equal(11, Assert.Single(Sent<CatchUp>(Second)).FirstSlot);
    }

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(-5)]
    [InlineData(1)]
    public void A_snapshot_of_absurd_length_is_refused(long length)
    {
        Tell(new CommitSeen(9, Third));
        Receive(new CatchUpEntries(Third, 9, 9, []));
        Receive(new SnapshotChunk(Third, 9, Leader, 0, length, new byte[32], new byte[10]));
        Assert.Equal("1", Status("refused"));
        Assert.Equal("0", Status("executed"));
    }

    [Fact]
    public void It_hands_out_its_own_snapshot_in_chunks()
    {
        for (var slot = 1; slot <= 4; slot++)
        {
            Learn(slot);
        }

        Receive(new SnapshotRequest(Third, 0, 0));
        Assert.Empty(Sent<SnapshotChunk>());
        Advance(100);
        Receive(new SnapshotRequest(Third, 0, 0));
        var first = Assert.Single(Sent<SnapshotChunk>(Third));
        Assert.Equal((4L, 0L, 64), (first.Slot, first.Offset, first.Bytes.Length));
        Receive(new SnapshotRequest(Third, 4, 64));
        Assert.Equal(64, Assert.Single(Sent<SnapshotChunk>(Third)).Offset);
        Receive(new SnapshotRequest(Third, 3, 64));
        Assert.Equal(0, Assert.Single(Sent<SnapshotChunk>(Third)).Offset);
    }

    [Fact]
    public void A_read_waits_for_its_slot()
    {
        Learn(1);
        Read(2);
        Assert.Empty(Answers());
        Learn(2);
        Assert.Equal("2", ValueOf(Assert.Single(Answers())));
    }

    [Fact]
    public void A_read_whose_slot_does_not_come_is_refused()
    {
        Read(2);
        Advance(1200);
        Assert.Equal(RefusalReason.Overloaded, Assert.Single(Told<ReadsRefused>()).Reason);
    }

    private void Learn(long slot, bool isOwn = false) =>
        Tell(new Learn(slot, isOwn ? s_own : Leader, Entry(slot).Batch, isOwn ? Entry(slot).Batch : null));

    /// <summary>A snapshot of eight slots comes from that replica.</summary>
    private void Install(ReplicaId from)
    {
        var (slot, snapshot) = SnapshotOfAnother();
        Tell(new CommitSeen(slot, from));
        Receive(new CatchUpEntries(from, slot, slot, []));
        Download(snapshot, slot, from);
        Assert.Contains($"restored {slot}", Observed);
    }

    /// <summary>Slot 1 opens the session, the others write their number under a key, so long that the snapshot has several chunks.</summary>
    private static LogEntry Entry(long slot) => new(slot, Leader, slot == 1 ? Block(1, ReadOnlyMemory<byte>.Empty) : Block(slot, Body(new Set("k", Encoding.UTF8.GetBytes($"{slot}".PadRight(50, '.'))))));

    private static Batch Block(long sequence, ReadOnlyMemory<byte> body) => BatchWriter.Block(Session, sequence, [(sequence, body)]);

    private static ReadOnlyMemory<byte> Body(Command command)
    {
        var writer = new WireWriter();
        KeyValueCodec.Write(command, writer);
        return writer.ToArray();
    }

    private void Read(long slot) => Tell(new ReadAt(Block(1, Body(new Get("k"))), slot, World.Now + TimeSpan.FromSeconds(1)));

    private List<Executed> Answers() => Told<Executed>();

    private static string? ValueOf(Executed executed)
    {
        var reader = new WireReader(Assert.Single(executed.Blocks).Results);
        reader.VarInt();
        Assert.Equal((byte)CommandStatus.Done, reader.Byte());
        return KeyValueCodec.ReadResult(new Get("k"), reader.Bytes()).Value is { } value ? Encoding.UTF8.GetString(value.Span).TrimEnd('.') : null;
    }

    private static (long Slot, ReadOnlyMemory<byte> Snapshot) SnapshotOfAnother()
    {
        var state = new ReplicatedState(new KeyValueStore(), new SessionLimits());
        for (var slot = 1; slot <= 8; slot++)
        {
            state.Execute(Entry(slot).Batch, wantsResults: false);
        }

        return (8, state.Snapshot());
    }

    private static SnapshotChunk Chunk(ReadOnlyMemory<byte> snapshot, long slot, int offset, ReplicaId from, byte[]? hash = null) => new(
        from, slot, Leader, offset, snapshot.Length, hash ?? SHA256.HashData(snapshot.Span), snapshot.Slice(offset, Math.Min(64, snapshot.Length - offset)));

    private void Download(ReadOnlyMemory<byte> snapshot, long slot, ReplicaId from, byte[]? hash = null)
    {
        for (var requests = Sent<SnapshotRequest>(from); requests.Count > 0; requests = Sent<SnapshotRequest>(from))
        {
            foreach (var request in requests)
            {
                Receive(Chunk(snapshot, slot, (int)request.Offset, from, hash));
            }
        }
    }
}
