using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Samples of what a cluster with a placement stores. They must stay readable, so never change them.</summary>
public sealed class StoredFormatTests
{
    private static readonly byte[] s_epoch = Bytes(
        "09 00 02 "                            // epoch 9 in format 2
        + "01 00 01 0363612f 01 01 00 00 "     // fz = 1, and "ca/" in zone 1; no earlier placement
        + "02 05 10 20 00 "                    // the generation, without a pending loss
        + "01 03 07 02 0000 0176 01 00 10 20 " // zone 3 was lost, and the prefix "v" was restored
        + "01 2a00000000000000 "               // its journal
        + "02 01000100 02000200 00");          // the voters

    private static Epoch Epoch => Decode(s_epoch);

    [Fact]
    public void An_epoch_of_format_2_is_read_and_written_unchanged()
    {
        var generation = Epoch.Generation;

        Assert.Equal(new Placement(1, null, [new("ca/", [1], 0)]), Epoch.Placement);
        Assert.Equal("1.1 2.2", string.Join(' ', Epoch.Voters));
        Assert.Equal((5, 16, 32), (generation.SweptEpoch, generation.RevisionFloor, generation.FenceFloor));
        Assert.True(generation.LastLoss is { Zone: 3, JointEpoch: 7 } loss && loss.Restores(new ObjectKey("va")));
        Assert.Equal(42UL, Assert.Single(generation.LostJournals.Ids));
        Assert.Equal(s_epoch, EpochJournal.Decided(Epoch).Value.ToArray());
    }

    [Theory]
    [InlineData("00", false)]
    [InlineData("01 01 00 01 0363612f 01 01 00", true)]
    public void An_epoch_of_format_3_is_read_and_written_unchanged(string placement, bool hasPlacement)
    {
        var bytes = Bytes(
            "09 00 03 05 0700000000000000 " // epoch 9 in format 3, at level 5, after the sweep with ID 7
            + $"{placement} 00 "            // no earlier placement
            + "02 05 10 20 00 00 00 "       // the generation, without a lost zone
            + "02 01000100 02000200 00");   // the voters

        var epoch = Decode(bytes);

        Assert.Equal((5, 7UL, 5), (epoch.Level, epoch.Generation.SweepId, epoch.Generation.SweptEpoch));
        Assert.Equal(hasPlacement ? Epoch.Placement : null, epoch.Placement);
        Assert.Equal(bytes, EpochJournal.Decided(epoch).Value.ToArray());
        Assert.Equal(5, epoch.ToJoint(epoch.Voters).ToFinal().ToJoint(epoch.Voters).ToAborted().Level);
    }

    [Fact]
    public void An_epoch_with_automatic_rules_is_read_and_written_unchanged()
    {
        var bytes = Bytes(
            "01 00 03 07 0000000000000000 01 "   // epoch 1 in format 3, at level 7, with a placement
            + "8080808008 00 "                   // fz = auto
            + "01 0363612f 02 01 02 8080808008 " // "ca/" in zones 1 and 2, with fz = auto
            + "00 02 05 10 20 00 00 00 "         // no earlier placement, and the generation
            + "02 01000100 02000200 00");        // the voters

        var epoch = Decode(bytes);

        Assert.Equal(Placement.Of(null, null, [PlacementRule.Of("ca/", [1, 2], null)]), epoch.Placement);
        Assert.Equal(bytes, EpochJournal.Decided(epoch).Value.ToArray());
    }

    [Fact]
    public void An_epoch_of_paxos_or_raft_at_level_7_is_read_and_written_unchanged()
    {
        var bytes = Bytes(
            "02 00 03 07 0000000000000000 00 00 " // epoch 2 in format 3, at level 7, without placements
            + "00 00 00 00 00 00 00 "             // the first generation
            + "02 01000100 01000200 00 "          // the voters
            + "2a00000000000000 01 02 "           // cluster 42, since epoch 1, with two journals:
            + "01000100 0500000000000000 01000200 0600000000000000");

        var epoch = Decode(bytes);

        Assert.Equal((2, 7, "1.1 2.1"), (epoch.Number, epoch.Level, string.Join(' ', epoch.Voters)));
        Assert.Null(epoch.Placement);
        Assert.Equal(42UL, epoch.Identity!.Id);
        Assert.Equal(bytes, EpochJournal.Decided(epoch).Value.ToArray());
    }

    [Fact]
    public void A_first_epoch_with_an_initial_state_is_read_and_written_unchanged()
    {
        var (hash, source) = (new string('a', 64), new string('b', 64));
        var bytes = Bytes(
            $"01 00 04 01 08 {hash} {source} "    // epoch 1 in format 4, with a snapshot of level 8
            + "64 01 65 02 03 "                   // its length, parts and quota, and two floors
            + "08 0000000000000000 00 00 "        // level 8, without placements
            + "00 00 00 00 00 00 00 "             // the first generation
            + "02 01000100 01000200 00 "          // the voters
            + "2a00000000000000 01 02 "           // cluster 42, since epoch 1, with two journals:
            + "01000100 0500000000000000 01000200 0600000000000000");

        var epoch = Decode(bytes);

        Assert.Equal(new InitialState(StateLayout.Snapshot, 8, hash, source, 100, 1, 101, 2, 3), epoch.InitialState);
        Assert.Equal(bytes, EpochJournal.Decided(epoch).Value.ToArray());
        Assert.Equal([1, 1, .. bytes], InitialStateJournal.Decided(epoch).Value.ToArray());
    }

    [Theory]
    [InlineData("09 00 05", "unknown format 5; upgrade")]
    [InlineData("09 00 03 09", "unknown level 9; upgrade")]
    public void An_epoch_of_a_later_release_asks_for_an_upgrade(string bytes, string error) => Assert.Contains(
        error, Assert.Throws<WireFormatException>(() => Decode(Bytes(bytes))).Message, StringComparison.Ordinal);

    [Fact]
    public void A_hold_with_changes_is_read_applied_and_written_unchanged()
    {
        var bytes = Bytes(
            "07 01 0900000000000000 02 "                   // a hold with changes, of attempt 2
            + "02 0178 0100010001000000 01 0179 0100010001000000 02 " // slot 1 of "x" and slot 2 of "y"
            + "00 00 01 17 "                               // no command, and one change:
            + "01 0500000000000000 01 01 00 00 "           // command 1 of session 5 is done, without a result;
            + "01 00 00 01 03026e77 00 01");               // the value "nw" precedes one old version
        var (key, store) = (new ObjectKey("y"), new KeyValueStore());
        var states = new ReplicatedObjects(store, new SessionLimits());
        store.ReadObject(key, Bytes("02 0162 0161"));

        var hold = WPaxosWire.ReadHeader(bytes).Header.Tie!;
        states.ApplyChange(key, Assert.Single(hold.States));

        var (state, tied) = (new WireWriter(), new WireWriter());
        store.WriteObject(key, state.Buffer);
        WPaxosWire.WriteWithHeader(key, states, new StateHeader(hold, []), tied);
        Assert.Equal(Bytes("02 026e77 0162"), state.ToArray());
        Assert.Equal(1, states.SessionCount(key));
        Assert.Equal(bytes, tied.ToArray()[..bytes.Length]);
    }

    [Fact]
    public void The_release_of_a_brief_hold_from_below_level_6_replaces_the_state()
    {
        var (key, store, after) = (new ObjectKey("y"), new KeyValueStore(), new WireWriter());
        var states = new ReplicatedObjects(store, new SessionLimits());
        store.ReadObject(key, Bytes("02 026e77 0162"));
        states.WriteObject(key, after.Buffer);
        store.ReadObject(key, Bytes("01 0162"));
        var hold = WPaxosWire.ReadHeader(Bytes(
            "01 0900000000000000 02 "                                 // a hold of attempt 2
            + "02 0178 0100010001000000 01 0179 0100010001000000 02 " // slot 1 of "x" and slot 2 of "y"
            + $"00 00 01 {after.Length:x2} "                          // no command, and one state
            + Convert.ToHexString(after.WrittenSpan))).Header.Tie!;
        var executor = new SlotExecutor(states, new Receipts(), static _ => { });
        var release = new Proposal(hold.Places[1] with { Slot = 3 }, hold.Command, hold.Of(ShareKind.Release));

        Assert.Null(executor.Execute(release, hold, results: null));
        Assert.Equal(after.ToArray(), states.CopyOf(key).ToArray());
    }

    [Fact]
    public void A_part_and_a_cleanup_are_read_executed_and_written_unchanged()
    {
        var part = ReadVote(
            "0179 0100010001000000 02 00 00 "              // slot 2 of "y", without commands
            + "08 0900000000000000 02 "                    // a part of attempt 2
            + "02 0178 0100010001000000 01 0179 0100010001000000 02 " // slot 1 of "x" and slot 2 of "y"
            + "00 00 01 17 "                               // no command, and one change:
            + "01 0500000000000000 01 01 00 00 "           // command 1 of session 5 is done, without a result;
            + "01 00 00 01 03026e77 00 01 "                // the value "nw" precedes one old version
            + "01 01 01");                                 // it drops the receipt of slot 1, which is decided
        var cleanup = ReadVote(
            "0179 0100010001000000 03 00 00 "              // slot 3 of "y", without commands
            + "09 0000000000000000 00 "                    // a cleanup, which has no ID
            + "01 0179 0000000000000000 00 00 00 00 "      // its own object, no command, and no changes
            + "01 02 01");                                 // it drops the receipt of slot 2, which is decided
        var (key, store, receipts) = (new ObjectKey("y"), new KeyValueStore(), new Receipts());
        var executor = new SlotExecutor(new ReplicatedObjects(store, new SessionLimits()), receipts, static _ => { });
        store.ReadObject(key, Bytes("02 0162 0161"));
        receipts.Replace(key, [new Receipt(new TransactionId(9, 1), 1, [])]);

        Assert.Null(executor.Execute(part, tie: null, results: null));
        var receipt = Assert.Single(receipts.Of(key));
        Assert.Equal((new TransactionId(9, 2), 2), (receipt.Id, receipt.Slot));
        Assert.Equal([part.Share!.Primary], receipt.Others);

        Assert.Null(executor.Execute(cleanup, tie: null, results: null));
        Assert.Empty(receipts.Of(key));
        var state = new WireWriter();
        store.WriteObject(key, state.Buffer);
        Assert.Equal(Bytes("02 026e77 0162"), state.ToArray());

        static Proposal ReadVote(string hex)
        {
            var reader = new WireReader(Bytes(hex));
            var vote = WPaxosWire.ReadProposal(ref reader);
            Assert.True(Validation.IsProposal(vote, vote.Place.Ballot.Owner));
            Assert.Equal(Bytes(hex), WPaxosJournal.Vote(vote with { Form = default }).Value.ToArray());
            return vote;
        }
    }

    [Fact]
    public void A_header_with_receipts_is_read_and_written_unchanged()
    {
        var bytes = Bytes(
            "0a 02 "                                                // two receipts:
            + "0900000000000000 02 04 01 0178 0100010001000000 01 " // attempt 2 in slot 4, and in slot 1 of "x"
            + "0900000000000000 03 05 01 017a 0100010001000000 07 " // attempt 3 in slot 5, and in slot 7 of "z"
            + "00");                                                // no tie

        var (header, state) = WPaxosWire.ReadHeader(bytes);

        Assert.Equal((null, 0), (header.Tie, state.Length));
        Assert.Equal([(2, 4, "x", 1), (3, 5, "z", 7)], header.Receipts.Select(static receipt =>
            (receipt.Id.Number, receipt.Slot, $"{receipt.Others.Single().Object}", receipt.Others[0].Slot)));
        var (states, writer) = (new ReplicatedObjects(new KeyValueStore(), new SessionLimits()), new WireWriter());
        WPaxosWire.WriteWithHeader(new ObjectKey("y"), states, header, writer);
        Assert.Equal(bytes, writer.ToArray()[..bytes.Length]);
    }

    [Fact]
    public void The_lost_journals_of_a_zone_are_followed_by_its_number()
    {
        var unmarked = Epoch.Generation.LostJournals;
        var marked = unmarked.With(4, [43]);

        Assert.Equal<ulong>([42, 43, 0x5A4F4E45_00000004], marked.Ids.AsEnumerable());
        Assert.Equal((true, true, false), (unmarked.MayInclude(3), marked.MayInclude(4), marked.MayInclude(9)));
    }

    [Fact]
    public void A_vote_that_trims_sessions_is_read()
    {
        var reader = new WireReader(Bytes(
            "016b 0100010001000000 09 00 00 "  // a no-op in slot 9 of "k"
            + "06 05 01 0400000000000000 0b "  // the sweep of epoch 5 has retired session 4 up to number 11
            + "00 01"));                       // no share, and slot 8 is decided

        var vote = WPaxosWire.ReadProposal(ref reader);

        Assert.Equal((new SweepStamp(5, [new(4, 11)]), 8), (vote.Stamp, vote.Decided));
    }

    [Fact]
    public void Trimmed_sessions_are_read_and_written_unchanged()
    {
        var bytes = Bytes("00 02 0400000000000000 0c 00 ffffffffffffffff 05 00");
        var reader = new WireReader(bytes);
        var (sessions, writer) = (ObjectSessions.Read(ref reader, maxSessions: 1), new WireWriter());
        sessions.Write(writer.Buffer);

        Assert.Equal((1, 5, 5), (sessions.Count, sessions.TrimmedIn, PackedSessions.TrimmedIn(bytes)));
        Assert.Equal(bytes, writer.ToArray());
    }

    [Fact]
    public void The_records_of_sweeps_and_of_a_lost_zone_in_format_1_are_read()
    {
        using var store = new MemoryJournalStore();
        JournalWrite[] records =
        [
            JournalWrite.Put(5, Bytes("0000000000000001"), Bytes("01 016b 01 02")),
            JournalWrite.Put(6, "seal"u8.ToArray(), Bytes("01 0a 0300000000000000")),
            JournalWrite.Put(6, "swept"u8.ToArray(), Bytes("01 05")),
            JournalWrite.Put(6, "sessions"u8.ToArray(), Bytes("01 0000000000000000 01 0400000000000000 0b 05")),
            JournalWrite.Put(8, Bytes("00"), Bytes("01 07 00")),
        ];
        store.Commit(records, static fault => Assert.Null(fault));

        Assert.Equal([new FrozenLog(new ObjectKey("k"), 1, 2)], SweepJournal.ReadList(store));
        Assert.Single(SweepJournal.ErasedBy(store, new() { SweptEpoch = 10, SweepId = 3 })!);
        Assert.Equal(11, SweepJournal.ReadSessions(store, Epoch)!.HighestOf(4));
        Assert.Empty(SweepJournal.Prepare(store, Epoch));
        Assert.Empty(LossJournal.Prepare(store, Epoch, static () => null!));
    }

    [Theory]
    [InlineData("01 07", true)]
    [InlineData("01 05", false)]
    public void The_commits_of_a_lost_zone_in_format_1_are_read(string collected, bool isOfLastLoss)
    {
        using var store = new MemoryJournalStore();
        JournalWrite[] records =
        [
            JournalWrite.Put(8, Bytes("01 0400000000000000 0b"), default),
            JournalWrite.Put(8, Bytes("02"), Bytes(collected)),
        ];
        store.Commit(records, static fault => Assert.Null(fault));

        Assert.Equal([new TransactionId(4, 11)], CommitJournal.Read(store, first: default));
        Assert.Equal(isOfLastLoss, CommitJournal.IsCollected(store, Epoch.Generation.LastLoss!));
    }

    [Fact]
    public void The_countdowns_in_format_1_are_read()
    {
        using var store = new MemoryJournalStore();
        JournalWrite[] records =
        [
            JournalWrite.Put(13, Bytes("00"), Bytes("01 64")),
            JournalWrite.Put(
                13, Bytes("01 6b"), Bytes("01 0a 02 03 0400000000000000 0500000000000000 0600000000000000")),
        ];
        store.Commit(records, static fault => Assert.Null(fault));

        var (runningTime, countdowns) = CountdownJournal.Read(store);

        Assert.Equal(TimeSpan.FromTicks(100), runningTime);
        Assert.Equal(new Countdown(TimeSpan.FromTicks(10), 2, 3, 4, 5, 6), countdowns[new ObjectKey("k")]);
    }

    [Fact]
    public void The_floors_of_a_write_are_read() =>
        Assert.Equal(new CreationFloors(16, 32), CreationFloors.Read(Bytes("20 1000000000000000 2000000000000000")));

    internal static Epoch Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        return Epoch.Read(ref reader);
    }

    private static byte[] Bytes(string hex) => Convert.FromHexString(string.Concat(hex.Split(' ')));
}
