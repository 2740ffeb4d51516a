using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>An unfinished two-phase commit is settled. These shares are from below level 6.</summary>
public sealed class TwoPhaseSettlementTests : CoordinatorSpec
{
    /// <summary>The coordinator has failed before its commit, so that slot is first filled with a no-op.</summary>
    [Fact]
    public void A_held_object_whose_commit_is_missing_is_abandoned()
    {
        Left();
        PromisedByAll("x", Ballot(1, "1.1"));
        VoteFor("x 1");
        VoteFor("y 2 Abandon");
        VoteFor("y 3");
    }

    /// <summary>The commit is there: it has happened.</summary>
    [Fact]
    public void A_held_object_whose_commit_is_found_is_released()
    {
        Left();
        PromisedWith(new Proposal(Places[0], s_command, Share(ShareKind.Commit)));
        VoteFor("x 1 Commit");
        Advance(20);
        VoteFor("y 2 Release");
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

    /// <summary>Otherwise a later phase 1 might find only the command, and put a no-op after the hold.</summary>
    [Fact]
    public void An_abandonment_found_in_phase_1_is_decided_before_the_next_command()
    {
        Execute(Key("y"), 1, Share(ShareKind.Hold));
        Propose("y=1");
        var abandon = new Proposal(new Place(Key("y"), Ballot(0, "2.1"), 2), Batch.NoOp, Share(ShareKind.Abandon), 1);
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), "y", Ballot(1, "1.1"), decided: 1, votes: abandon);
        }

        Advance(50);
        VoteFor("y 2 Abandon");
        Execute(Key("y"), 2);
        Advance(50);
        VoteFor("y 3");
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
        VoteFor("y 2 Release, z 2 Release");
        VoteFor("y 3, x 2");
    }

    /// <summary>The holds do not name each other, and none waits until another is abandoned.</summary>
    [Fact]
    public void Holds_without_a_commit_are_abandoned_together()
    {
        var hold = Share(ShareKind.Hold) with { Command = Batch.NoOp, States = [], HasChanges = true };
        var other = Places[1] with { Object = Key("z") };
        Find(hold);
        Assert.Equal("x", Asked());
        Propose("z=1", session: 2);
        Found(new Proposal(other, Batch.NoOp, hold with { Places = [Places[0], other] }));
        PromisedByAll("x", Ballot(1, "1.1"));
        VoteFor("x 1");
        VoteFor("y 2 Abandon, z 2 Abandon");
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

    /// <summary>Each keeps its decided slot, so no later owner discards one. The no-op for a gap waits.</summary>
    [Fact]
    public void Votes_that_know_a_commit_to_be_decided_are_proposed_again_together_with_it()
    {
        Proposal In(long slot, long decided, Share? share = null) =>
            new(Places[0] with { Slot = slot }, share is null ? Batch.NoOp : s_command, share, decided);
        Propose("x=1");
        PromisedWith(In(1, 0, Share(ShareKind.Commit)), In(2, 1), In(3, 2, Share(ShareKind.Commit)), In(5, 3));

        var again = Vote().SelectMany(static round => round.Proposals);
        Assert.Equal([(1, 0), (2, 1), (3, 2)], again.Select(static vote => ((int)vote.Place.Slot, (int)vote.Decided)));
        var next = VoteForAll();
        Assert.StartsWith("x 4, x 5", next, StringComparison.Ordinal);
    }

    private static readonly Batch s_command = Block(5, 1, "x,y=1");

    /// <summary>Who began the transaction that is left: this replica, before it was started again.</summary>
    private string _coordinator = "1.1";

    private Place[] Places => [new(Key("x"), Ballot(0, _coordinator), 1), new(Key("y"), Ballot(0, _coordinator), 1)];

    private Share Share(ShareKind kind) =>
        new(kind, new TransactionId(9, 1), Places, kind == ShareKind.Hold ? s_command : Batch.NoOp, [default, default]);

    /// <summary>A request for y finds an unfinished hold. It is proposed again, and phase 1 begins for x.</summary>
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
        PromisedWith(vote);
        VoteFor($"{vote.Place.Object} 1 {vote.Share!.Kind}");
        Advance(20);
    }
}
