using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>What remains of a one-round transaction after the removal of a lost zone.</summary>
[Trait("Category", "medium")]
public sealed class AcceptLossPartTests : IDisposable
{
    private static readonly string[] s_keys = ["east/a", "east/k", "east/z"];

    /// <summary>A ballot of the lost zone that the survivors cannot exceed by repeating phase 1 a few times.</summary>
    private static readonly Ballot s_ballot =
        Enumerable.Range(0, 1000).Aggregate(Ballot.Zero, static (last, _) => last.Next(new ReplicaId(3, 1)));

    private int _level = 8;

    /// <summary>What the survivors have of one part.</summary>
    public enum Found
    {
        Nothing,
        Vote,
        Receipt,
        VoteAfterGap,

        /// <summary>The vote, and a later one of the same ballot that states its slot as decided.</summary>
        DecidedVote,

        /// <summary>The later vote has a higher ballot, in which the slot may have got a no-op.</summary>
        OvertakenVote,
    }

    private LossCluster Zones => field ??= new(options: new() { SupportedLevel = _level });

    public void Dispose() => Zones.Dispose();

    [Theory]
    [InlineData(Found.Vote, Found.Vote, Found.Vote, "new new new")]
    [InlineData(Found.Vote, Found.OvertakenVote, Found.Vote, "new new new")]
    [InlineData(Found.Receipt, Found.Vote, Found.Vote, "new new new")]
    [InlineData(Found.Receipt, Found.Vote, Found.Vote, "new new new", 7)]
    [InlineData(Found.Vote, Found.Vote, Found.Receipt, "new new new")]
    [InlineData(Found.Vote, Found.Vote, Found.Receipt, "new new new", 7)]
    [InlineData(Found.Vote, Found.Vote, Found.Nothing, "old old old")]
    [InlineData(Found.Nothing, Found.Vote, Found.Vote, "old old old")]
    [InlineData(Found.Vote, Found.Vote, Found.VoteAfterGap, "old old old")]
    [InlineData(Found.Vote, Found.OvertakenVote, Found.Nothing, "old old old")]
    [InlineData(Found.Nothing, Found.Vote, Found.Receipt, "old new new")]
    [InlineData(Found.Nothing, Found.Vote, Found.Receipt, "old new new", 7)]
    [InlineData(Found.Vote, Found.Nothing, Found.DecidedVote, "new old new")]
    public void A_part_takes_effect_only_if_its_record_is_decided_or_complete(
        Found first, Found second, Found third, string expected, int level = 8)
    {
        _level = level;
        LoseDuringTransaction(first, second, third);
        Assert.Null(Zones.Remove());
        AssertSettled(expected);
    }

    [Theory]
    [InlineData(Found.Vote, Found.Vote, "new new new")]
    [InlineData(Found.Receipt, Found.Vote, "new new new")]
    [InlineData(Found.Receipt, Found.Vote, "new new new", 7)]
    [InlineData(Found.Vote, Found.Receipt, "new new new")]
    [InlineData(Found.Vote, Found.Receipt, "new new new", 7)]
    [InlineData(Found.Nothing, Found.Vote, "old old old")]
    [Trait("Category", "swarm")]
    public void The_outcome_survives_a_crash_between_the_batches(
        Found first, Found last, string expected, int level = 8)
    {
        _level = level;
        for (var number = 0; number < 1100; number++)
        {
            Zones.ClientIn(3).SendOutsideHistory(new Set($"east/m{number}", default), static _ => { });
        }

        LoseDuringTransaction(first, Found.Vote, last);
        var batches = Zones.RestartAfterEachBatch(new ReplicaId(2, 1));
        Assert.Null(Zones.Remove());

        AssertSettled(expected);

        // At level 8, the joint epoch has a batch of its own.
        Assert.Equal(level == 8 ? 3 : 2, batches.Count(static batch => batch.Table == LossJournal.Table));
    }

    [Theory]
    [InlineData("follow/a", "follow/b", 7)]
    [InlineData("follow/a", "follow/b", 8)]
    [InlineData("follow/b", "follow/a", 8)]
    public void A_transaction_of_a_surviving_zone_stays_atomic_after_a_power_failure(
        string sent, string hidden, int level)
    {
        _level = level;
        var owner = Zones.Cluster.Node(LossCluster.Driver);
        var hidesParts = false;
        Zones.Plant = (_, context) => context.Self != owner.Id ? context : context.Sending(AnnounceOnePart);
        owner.Restart();
        Zones.Advance(3);
        Zones.Do(1, WriteBoth("old"));
        Zones.Advance(5);
        Zones.Lose();

        // Zone 2 executes one part. The owner loses the end of its executed log, and so has only the votes.
        var before = DurableSlots(1, sent, hidden);
        var logEnd = JournalLogs.ReadExecuted(owner.Store).Select(static at => at.Number + 1).LastOrDefault();
        hidesParts = true;
        Zones.Do(1, WriteBoth("new"));
        Zones.Advance(0.2);
        owner.Crash();
        owner.Disk.Store(JournalLogs.Cut(JournalLogs.ExecutedLogTable, logEnd, long.MaxValue));
        hidesParts = false;
        Zones.Advance(5);
        Assert.Equal([before[0] + 1, before[1]], DurableSlots(2, sent, hidden));
        owner.Start();
        Zones.Advance(3);
        Assert.Equal([before[1]], DurableSlots(1, hidden));

        Assert.Null(Zones.Remove());
        AssertNoReceiptRemains();
        Assert.Equal(("new", "new"), (Zones.Read(2, "follow/a")!.Text, Zones.Read(2, "follow/b")!.Text));

        static Transact WriteBoth(string value) =>
            new([new Set("follow/a", LossCluster.Bytes(value)), new Set("follow/b", LossCluster.Bytes(value))]);

        IWireMessage? AnnounceOnePart(ReplicaId? to, IWireMessage message) => message switch
        {
            Decided decided when hidesParts => decided with
            {
                Proposals = [.. decided.Proposals.Where(one => one.Place.Object == new ObjectKey(sent))],
            },
            ObjectState when hidesParts => null,
            _ => message,
        };
    }

    /// <summary>A survivor lacks the receipt if it fetched the state from a replica that had forgotten it.</summary>
    /// <param name="others">The number of further receipts, which precede the transaction's in the exchange.</param>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(1, 3000)]
    public void Survivors_with_different_receipts_reach_the_same_result(int forgetfulZone, int others)
    {
        LoseDuringTransaction(Found.Receipt, Found.Vote, Found.Vote);
        Zones.RestartWith(Zones.Zone(forgetfulZone)[0], CheckpointsWithoutReceipts);
        var receipts = Enumerable.Range(1, others)
            .Select(static n => new Receipt(new(0, n), n, [PlaceOf("east/y", n)]));
        Store(WPaxosJournal.State(PlaceOf("east/x", others + 1), EmptyStates(), new(Tie: null, [.. receipts])));

        Assert.Null(Zones.Remove());
        AssertSettled("new new new");
    }

    // Only a record from before a change of the rules has both restored and other keys, so these tests store it.

    [Theory]
    [InlineData("account", "east/k")]
    [InlineData("total", "east/k")]
    [InlineData("east/a", "east/k")]
    public void A_receipt_that_names_a_lost_log_is_dropped(string holder, string lost)
    {
        Zones.Lose();
        Store(StateWithReceipt(PlaceOf(holder, 7), PlaceOf(lost, 7)));

        Assert.Null(Zones.Remove());
        AssertNoReceiptRemains();
    }

    [Theory]
    [InlineData("account")]
    [InlineData("total")]
    public void Receipts_that_name_each_other_across_the_prefixes_are_dropped(string key)
    {
        Zones.Lose();
        var (kept, restored) = (PlaceOf(key, 7), PlaceOf("east/k", 7));
        Store(StateWithReceipt(kept, restored), StateWithReceipt(restored, kept));

        Assert.Null(Zones.Remove());
        AssertNoReceiptRemains();
    }

    [Theory]
    [InlineData("account", true)]
    [InlineData("total", true)]
    [InlineData("account", false)]
    [InlineData("total", false)]
    public void A_part_in_doubt_in_another_prefix_is_resolved_by_what_survives(string key, bool hasReceipt)
    {
        Zones.Lose();
        var (inDoubt, restored) = (PlaceOf(key, 1), PlaceOf("east/k", 7));
        Place[] places = [.. new[] { inDoubt, restored }.OrderBy(static place => place.Object)];
        var part = new Share(ShareKind.Part, new(1, 1), places, Batch.NoOp, []) { HasChanges = true };
        var commands = inDoubt == part.Primary ? BatchWriter.Block(1, 1, [(1, default)]) : Batch.NoOp;
        Store(VoteFor(new Proposal(inDoubt, commands, part)));
        Store(hasReceipt ? [StateWithReceipt(restored, inDoubt)] : []);
        var isProposedAgain = false;
        Zones.Plant = (_, context) => context.Sending((_, message) =>
        {
            isProposedAgain |= message is Accepts accepts && accepts.Proposals.Any(one => one.Share?.Id == part.Id);
            return message;
        });

        Assert.Null(Zones.Remove());
        Zones.Put(1, key, "free");
        Assert.Equal(hasReceipt, isProposedAgain);
        AssertNoReceiptRemains();
    }

    /// <summary>A key that is created in a range has neither a promise nor a checkpoint at first.</summary>
    [Theory]
    [InlineData("east/a")]
    [InlineData("east/z")]
    public void A_key_that_has_only_a_vote_is_restored(string key)
    {
        Zones.Put(3, "east/k", "old");
        Zones.Advance(1);
        Zones.Lose();
        Store(WPaxosJournal.Vote(new Proposal(PlaceOf(key, 1), Batch.NoOp)));

        Assert.Null(Zones.Remove());
        Zones.Advance(1);

        var store = Zones.Cluster.Node(LossCluster.Driver).Store;
        Assert.Equal(1, WPaxosJournal.FindState(store, new ObjectKey(key))?.Place.Slot);
    }

    private static Place PlaceOf(string key, long slot) => new(new ObjectKey(key), s_ballot, slot);

    private static Transact WriteAll(string value) =>
        new([.. s_keys.Select(key => new Set(key, LossCluster.Bytes(value)))]);

    private static JournalWrite[] VoteFor(Proposal vote) =>
        [WPaxosJournal.Promised(vote.Place.Object, vote.Place.Ballot), WPaxosJournal.Vote(vote)];

    private static JournalWrite[] VotesOf(Proposal part, Found found)
    {
        var next = new Proposal(part.Place with { Slot = part.Place.Slot + 1 }, Batch.NoOp, null, part.Place.Slot);
        var overtaking = next with { Place = next.Place with { Ballot = s_ballot } };
        return found switch
        {
            Found.Vote or Found.VoteAfterGap => VoteFor(part),
            Found.DecidedVote => [.. VoteFor(part), .. VoteFor(next)],
            Found.OvertakenVote => [.. VoteFor(part), .. VoteFor(overtaking)],
            _ => [],
        };
    }

    private static JournalWrite[] CheckpointsWithoutReceipts(ReplicaContext context)
    {
        var states = new ExecutedLogFold(context, first: default).ReadStates().ToList();
        Assert.Contains(states, static stored => WPaxosWire.ReadHeader(stored.State).Header.Receipts.Count > 0);
        return [.. states.Select(WithoutHeader), .. ExecutedLogFold.Cut];

        static JournalWrite WithoutHeader((Place Place, ReadOnlyMemory<byte> State) stored)
        {
            var writer = new WireWriter();
            writer.UInt64((ulong)stored.Place.Slot);
            writer.Ballot(stored.Place.Ballot);
            writer.Byte(0);
            writer.Raw(WPaxosWire.ReadHeader(stored.State).State.Span);
            return JournalWrite.Put(WPaxosJournal.StateTable, stored.Place.Object.Bytes, writer.WrittenMemory);
        }
    }

    private JournalWrite StateWithReceipt(Place place, Place other) => WPaxosJournal.State(
        place, EmptyStates(), new StateHeader(Tie: null, [new Receipt(new(1, 1), place.Slot, [other])]));

    private ReplicatedObjects EmptyStates() =>
        new(new KeyValueStore(), WPaxosOptions.Create(Zones.Cluster.Settings).Sessions);

    private long[] DurableSlots(int zone, params string[] keys)
    {
        var places = WPaxosJournal.ReadDurableSlots(Zones.Cluster.Node(Zones.Zone(zone)[0]).Store).ToList();
        return Array.ConvertAll(keys, key => places.Where(at => at.Object == new ObjectKey(key)).Max(at => at.Slot));
    }

    /// <param name="found">One for each key.</param>
    private void LoseDuringTransaction(params Found[] found)
    {
        Array.ForEach(s_keys, key => Zones.Put(3, key, "old"));
        Zones.Advance(1);
        var parts = new Dictionary<ObjectKey, Proposal>();
        Zones.Leaks = (_, message) => message switch
        {
            Decided decided => decided with { Proposals = [.. decided.Proposals.Where(Leaks)] },
            ObjectState => null,
            _ => message,
        };
        foreach (var key in s_keys.Where((_, index) => found[index] == Found.VoteAfterGap))
        {
            Zones.Put(3, key, "lost");
        }

        Zones.Do(3, WriteAll("new"));
        Zones.Advance(0.2);
        Zones.Lose();

        // The survivors write their executed logs before they restart.
        Zones.Advance(5);
        Store([.. parts.Values.SelectMany(part => VotesOf(part, FoundOf(part)))]);

        Found FoundOf(Proposal part) => found[Array.FindIndex(s_keys, key => new ObjectKey(key) == part.Place.Object)];

        bool Leaks(Proposal proposal)
        {
            if (proposal.Share?.Kind != ShareKind.Part)
            {
                return false;
            }

            parts[proposal.Place.Object] = proposal;
            return FoundOf(proposal) == Found.Receipt;
        }
    }

    /// <summary>Writes to the journal of one survivor, from which the removal must copy.</summary>
    private void Store(params JournalWrite[] writes)
    {
        var node = Zones.Cluster.Node(LossCluster.Driver);
        node.Crash();
        Array.ForEach(writes, write => node.Disk.Store(write));
        node.Start();
        Zones.Advance(1);
    }

    private void AssertSettled(string expected)
    {
        AssertNoReceiptRemains();
        Assert.Equal(expected, string.Join(' ', s_keys.Select(key => Zones.Read(2, key)!.Text)));
        Zones.Do(1, WriteAll("later"));
    }

    private void AssertNoReceiptRemains()
    {
        Zones.AssertSound();
        for (var left = 30; left > 0 && Zones.Cluster.Epochs.Newest.Voters.Any(HasReceipt); left--)
        {
            Zones.Advance(1);
        }

        Assert.DoesNotContain(Zones.Cluster.Epochs.Newest.Voters, HasReceipt);
        Zones.AssertSound();

        bool HasReceipt(ReplicaId id) =>
            !Zones.Cluster.StatusOf(id)!.Roles.Any(static role => role.Values.Contains(new("receipts", "0")));
    }
}
