using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Transactions over several objects: the replica that does them, and the one that finds them left.</summary>
public sealed class TransactionTests() : OwnersSpec("retransmit-interval = 50ms, heartbeat-interval = 20ms, election-timeout = 100ms")
{
    [Fact]
    public void The_objects_are_taken_in_parallel_and_the_commit_comes_after_every_hold()
    {
        Propose("y,x=1");
        Assert.Equal(["x", "y"], Sent<Prepare>().Select(static sent => sent.Message.Object.ToString()).Distinct());
        PromisedByAll("y", Ballot(1, "1.1"));
        Assert.Empty(Sent<Accepts>());
        PromisedByAll("x", Ballot(1, "1.1"));
        Assert.Equal("y 1 Hold", Steps());
        Assert.DoesNotContain(Told<ExecuteDecided>(), static learn => learn.IsOwn);
        Assert.Equal("x 1 Commit", Steps());
        Assert.Contains(Told<ExecuteDecided>(), static learn => learn.IsOwn);
        Assert.Equal("y 2 Release", Steps());
        Assert.Equal("x 2", Steps());
        Assert.Equal("", Steps());
        Assert.Equal("0", Status("waiting"));
    }

    [Fact]
    public void A_burst_of_transactions_starts_a_bounded_number_of_actors()
    {
        for (var number = 1UL; number <= 20; number++)
        {
            Propose($"{string.Join(',', Enumerable.Range(0, 100).Select(key => $"{number}/{key}"))}=1", session: number);
        }

        Assert.Equal("1010", Status("active"));
    }

    [Fact]
    public void The_queue_of_an_overloaded_object_leaves_room_for_other_transactions()
    {
        for (var session = 1UL; session <= 1024; session++)
        {
            Propose("x,y=1", session: session);
        }

        Sent<Prepare>();
        Propose("a,b=1", session: 1025);
        Assert.Contains("a", Sent<Prepare>().Select(static sent => sent.Message.Object.ToString()));
    }

    /// <summary>Nothing is put before all are reserved; who loses one gives all back, and gathers anew after a pause.</summary>
    [Fact]
    public void A_replica_that_loses_an_object_while_gathering_gives_all_back_and_tries_again()
    {
        Own("x");
        Propose("x,y=1");
        Assert.Equal("y", Asked());
        Tell(new Reject(Replica("3.1"), Key("y"), Ballot(1, "1.1"), Ballot(7, "2.1")));
        Propose("x=2", session: 2);
        Assert.Equal("x 2", Steps());
        Advance(400);
        Assert.Equal("y", Asked());
    }

    [Fact]
    public void A_transaction_goes_to_the_fastest_live_claimant_until_the_claims_expire()
    {
        Own("x");
        Tell(new Claims(Replica("2.1"), RoundTripMilliseconds: [9], [StableHash.Of(Key("y"))]));
        Tell(new Claims(Replica("3.1"), RoundTripMilliseconds: [5], [StableHash.Of(Key("z"))]));
        Propose("x,y,z=1");
        Assert.Equal(Replica("3.1"), Assert.Single(Told<PassOn>()).To);

        Tell(new PeerSuspected(Replica("3.1"), IsSuspected: true));
        Propose("x,y,z=1");
        Assert.Equal(Replica("2.1"), Assert.Single(Told<PassOn>()).To);
        Assert.Empty(Sent<Prepare>());

        Advance(300);
        Propose("x,y=1", sequence: 2);
        Assert.Equal("y", Asked());
    }

    [Fact]
    public void A_transaction_that_has_begun_takes_no_object_that_was_claimed_since()
    {
        Own("y");
        Propose("x,y=1");
        Assert.Equal("x", Asked());
        Tell(new BallotSeen(Key("y"), Ballot(5, "2.1")));
        Tell(new Claims(Replica("2.1"), RoundTripMilliseconds: [0], [StableHash.Of(Key("y"))]));
        PromisedByAll("x", Ballot(1, "1.1"));
        Assert.Equal(Replica("2.1"), Assert.Single(Told<PassOn>()).To);
        Assert.Empty(Sent<Prepare>());
        Assert.Equal("0", Status("waiting"));
    }

    /// <summary>Else it would lose the first one while it waits for the second one, and so would all rivals.</summary>
    [Fact]
    public void A_replica_that_has_the_first_object_does_not_wait_after_a_lost_ballot_of_the_second_one()
    {
        Own("x");
        Propose("y=1");
        Assert.Equal("y", Asked());
        Tell(new Reject(Replica("3.1"), Key("y"), Ballot(1, "1.1"), Ballot(7, "2.1")));
        Propose("x,y=2", session: 2);
        Assert.Equal("y", Asked());
    }

    /// <summary>Whoever asks again before it is over gets no second transaction for the same objects.</summary>
    [Fact]
    public void A_transaction_that_is_under_way_is_not_begun_again()
    {
        Own("x");
        Propose("x,y=1");
        Propose("x,y=1");
        Assert.Equal("1", Status("waiting"));
        Assert.Equal("y", Asked());
        Tell(new Reject(Replica("3.1"), Key("y"), Ballot(1, "1.1"), Ballot(7, "2.1")));
        Propose("x,y=1");
        Assert.Equal("0", Status("waiting"));
        Advance(400);
        Assert.Equal("1", Status("waiting"));
        Assert.Equal("y", Asked());
    }

    /// <summary>The session table has the answer then.</summary>
    [Fact]
    public void A_finished_transaction_runs_again_when_its_client_retries()
    {
        Own("x");
        Own("y");
        for (var time = 1; time <= 2; time++)
        {
            Propose("x,y=1");
            Propose("x,y=1");
            Assert.Equal($"y {2 * time} Hold", Steps());
            Assert.Equal($"x {2 * time} Commit", Steps());
            Assert.Equal($"y {(2 * time) + 1} Release", Steps());
            Assert.Equal($"x {(2 * time) + 1}", Steps());
            Assert.Equal("", Steps());
        }
    }

    [Fact]
    public void Nothing_is_gathered_from_others_while_phase_1_has_no_quorum()
    {
        Own("x");
        Own("y");
        Tell(new BallotSeen(Key("z"), Ballot(5, "2.1")));
        Tell(new PeerSuspected(Replica("3.1"), IsSuspected: true));
        Tell(new PeerSuspected(Replica("3.2"), IsSuspected: true));
        Propose("x,z=1");
        Assert.Empty(Told<ObjectQuery>());
        Assert.Equal("0", Status("waiting"));
        Propose("x,y=2", sequence: 2);
        Assert.Equal("y 2 Hold", Steps());
    }

    /// <summary>The commit may be decided by another, or never: neither is said.</summary>
    [Fact]
    public void A_replica_that_loses_an_object_under_a_commit_answers_nothing()
    {
        Own("x");
        Own("y");
        Propose("x,y=1");
        Assert.Equal("y 2 Hold", Steps());
        Tell(new BallotSeen(Key("x"), Ballot(5, "2.1")));
        Advance(1000);
        Assert.Empty(Told<Executed>());
        Assert.DoesNotContain(Told<ExecuteDecided>(), static learn => learn.IsOwn);
        Assert.Equal("0", Status("waiting"));
    }

    /// <summary>A coordinator that died between hold and commit: whoever takes a held object fills the commit's slot with something else, and then abandons.</summary>
    [Fact]
    public void A_held_object_whose_commit_is_missing_is_abandoned()
    {
        Left();
        PromisedByAll("x", Ballot(1, "1.1"));
        Assert.Equal("x 1", Steps());
        Assert.Equal("y 2 Abandon", Steps());
        Assert.Equal("y 3", Steps());
    }

    /// <summary>The commit is there: it has happened.</summary>
    [Fact]
    public void A_held_object_whose_commit_is_found_is_released()
    {
        Left();
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), "x", Ballot(1, "1.1"), votes: new Proposal(Places[0], s_command, Share(ShareKind.Commit)));
        }

        Assert.Equal("x 1 Commit", Steps());
        Advance(20);
        Assert.Equal("y 2 Release", Steps());
    }

    /// <summary>Two who settle the same transaction would take its objects from each other.</summary>
    [Fact]
    public void A_replica_that_began_a_transaction_is_told_to_settle_it()
    {
        _coordinator = "2.1";
        Find();
        var (to, handover) = Assert.Single(Sent<Handover>());
        Assert.Equal(("2.1", "x"), (to.ToString(), handover.Object.ToString()));
        Assert.Empty(Sent<Prepare>());
    }

    /// <summary>Else a later phase 1 might find what follows and not the end, and fill its slot with nothing: m2paxos, seed 1909.</summary>
    [Fact]
    public void An_abandonment_found_in_phase_1_is_decided_before_the_next_command()
    {
        Execute(Key("y"), 1, Share(ShareKind.Hold));
        Propose("y=1");
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), "y", Ballot(1, "1.1"), decided: 1,
                votes: new Proposal(new Place(Key("y"), Ballot(0, "2.1"), 2), Batch.NoOp, Share(ShareKind.Abandon), Decided: 1));
        }

        Advance(50);
        Assert.Equal("y 2 Abandon", Steps());
        Execute(Key("y"), 2);
        Advance(50);
        Assert.Equal("y 3", Steps());
    }

    /// <summary>Two of three votes decide the hold; the third, and one that comes twice, find nothing left to do.</summary>
    [Fact]
    public void A_commit_is_proposed_once_the_hold_has_its_quorum()
    {
        Own("x");
        Own("y");
        Propose("x,y=1");
        var hold = Sent<Accepts>().First(static sent => sent.To == Self).Message;
        Accepted("1.1", hold);
        Accepted("1.2", hold);
        Accepted("1.2", hold);
        Accepted("1.3", hold);
        Assert.Equal("x 2 Commit", Steps());
        Accepted("1.3", hold);
        Assert.Equal("y 3 Release", Steps());
    }

    /// <summary>Two over the same objects: one after the other, and both get done.</summary>
    [Fact]
    public void Two_transactions_over_the_same_objects_follow_each_other()
    {
        Own("x");
        Own("y");
        Propose("x,y=1");
        Propose("y,x=2", asked: "2.1", session: 2);
        var steps = Enumerable.Range(0, 8).Select(_ => Steps()).ToList();
        Assert.Equal(["y 2 Hold", "x 2 Commit", "y 3 Release", "x 3"], steps[..4]);
        Assert.Equal(["y 4 Hold", "x 4 Commit", "y 5 Release", "x 5"], steps[4..]);
        Assert.Equal("0", Status("waiting"));
    }

    /// <summary>Else the hold of z would be taken for one whose commit is missing.</summary>
    [Fact]
    public void A_replica_that_finds_a_brief_hold_and_its_commit_releases_all_objects_before_the_primary_is_free()
    {
        Place[] places = [.. Places, Places[1] with { Object = Key("z") }];
        var hold = Share(ShareKind.Hold) with { Command = Batch.NoOp, States = [] };
        Find(hold);
        Found(new Proposal(places[0], s_command, Share(ShareKind.Commit) with { Places = places }));
        Found(new Proposal(places[2], Batch.NoOp, hold with { Places = [places[0], places[2]] }));
        Assert.Equal("y 2 Release, z 2 Release", Steps());
        Assert.Equal("y 3, x 2", Steps());
    }

    /// <summary>The holds do not name each other, and none waits until another is abandoned.</summary>
    [Fact]
    public void Brief_holds_without_a_commit_are_abandoned_together()
    {
        Array.ForEach(["w", "x", "y", "z"], Own);
        Propose("w,x,y,z=1");
        var holds = Sent<Accepts>().Where(static sent => sent.To == Self).Select(static sent => sent.Message).ToList();
        Assert.All(holds.SelectMany(static round => round.Proposals), static hold => Assert.True(hold.Share!.IsBrief));
        Tell(new BallotSeen(Key("z"), Ballot(5, "2.1")));
        foreach (var round in holds)
        {
            Accepted("1.1", round);
            Accepted("1.2", round);
        }

        Advance(20);
        Assert.Equal("w 2", Steps());
        Assert.Equal("x 3 Abandon, y 3 Abandon", Steps());
    }

    /// <summary>A rival takes the primary each time. Without a backoff, neither of them would finish.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(150)]
    public void A_settlement_that_fails_pauses_every_time_and_ever_longer(int lostAfter)
    {
        Find();
        var (pauses, counter) = (new List<int>(), 10u);
        for (var loss = 0u; loss < 16; loss++)
        {
            var pause = 0;
            for (; Status("transactions") == "0"; pause += 5)
            {
                Assert.InRange(pause, 0, 700);
                Advance(5);
            }

            pauses.Add(pause);
            Advance(lostAfter);
            while (Status("failed") == $"{loss}")
            {
                Tell(new BallotSeen(Key("x"), Ballot(counter += 10, "2.1")));
                Advance(1);
            }
        }

        Assert.DoesNotContain(0, pauses[1..]);
        Assert.True(pauses[8..].Average() > 3 * pauses[1..3].Average(), string.Join(' ', pauses));
    }

    [Fact]
    public void No_object_is_taken_for_a_settlement_while_phase_1_has_no_quorum()
    {
        Tell(new BallotSeen(Key("x"), Ballot(5, "2.1")));
        Propose("y=1");
        Assert.Equal("y", Asked());
        Tell(new PeerLate(Replica("3.1"), IsLate: true));
        Tell(new PeerLate(Replica("3.2"), IsLate: true));
        Found(new Proposal(Places[1], Batch.NoOp, Share(ShareKind.Hold)));
        Advance(1000);
        Assert.Empty(Sent<Prepare>());
        Tell(new PeerLate(Replica("3.1"), IsLate: false));
        Advance(45);
        Assert.Equal("x", Asked());
    }

    /// <summary>Each with what it knew, so that whoever finds them later buries none. The no-op for a gap knows nothing, and waits.</summary>
    [Fact]
    public void Votes_that_know_a_commit_to_be_decided_are_proposed_again_together_with_it()
    {
        Proposal In(long slot, long decided, Share? share = null) =>
            new(Places[0] with { Slot = slot }, share is null ? Batch.NoOp : s_command, share, decided);
        Propose("x=1");
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), "x", Ballot(1, "1.1"),
                votes: [In(1, 0, Share(ShareKind.Commit)), In(2, 1), In(3, 2, Share(ShareKind.Commit)), In(5, 3)]);
        }

        var again = Vote().SelectMany(static round => round.Proposals);
        Assert.Equal([(1, 0), (2, 1), (3, 2)], again.Select(static vote => ((int)vote.Place.Slot, (int)vote.Decided)));
        Assert.StartsWith("x 4, x 5", Steps(), StringComparison.Ordinal);
    }

    private static readonly Batch s_command = Block(5, 1, "x,y=1");

    /// <summary>Who began the transaction that is left: this replica, before it was started again.</summary>
    private string _coordinator = "1.1";

    private Place[] Places => [new(Key("x"), Ballot(0, _coordinator), 1), new(Key("y"), Ballot(0, _coordinator), 1)];

    private Share Share(ShareKind kind) =>
        new(kind, new TransactionId(9, 1), Places, kind == ShareKind.Hold ? s_command : Batch.NoOp, [default, default]);

    /// <summary>A request for y finds the hold of a transaction that was left; it is proposed again, and x is asked for.</summary>
    private void Left()
    {
        Find();
        Assert.Equal("x", Asked());
    }

    private void Find(Share? hold = null)
    {
        Propose("y=1");
        Assert.Equal("y", Asked());
        Found(new Proposal(Places[1], Batch.NoOp, hold ?? Share(ShareKind.Hold)));
    }

    /// <summary>Phase 1 finds the vote, and it is decided again.</summary>
    private void Found(Proposal vote)
    {
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), vote.Place.Object.ToString(), Ballot(1, "1.1"), votes: vote);
        }

        Assert.Equal($"{vote.Place.Object} 1 {vote.Share!.Kind}", Steps());
        Advance(20);
    }

    private string Asked() => Assert.Single(Sent<Prepare>().Select(static sent => sent.Message.Object.ToString()).Distinct());

    /// <summary>What is proposed now, as <c>object slot kind</c>; the own zone votes for it.</summary>
    private string Steps() => string.Join(", ", Vote().SelectMany(static round => round.Proposals)
        .Select(static proposal => $"{proposal.Place.Object} {proposal.Place.Slot} {proposal.Share?.Kind}".TrimEnd()));
}
