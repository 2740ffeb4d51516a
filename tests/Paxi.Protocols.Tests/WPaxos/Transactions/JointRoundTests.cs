using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The slots that a coordinator proposes.</summary>
public sealed class JointRoundTests : CoordinatorSpec
{
    [Fact]
    public void The_objects_are_taken_in_parallel_and_all_parts_are_proposed_together()
    {
        Propose("y,x=1");
        Assert.Equal(["x", "y"], Sent<Prepare>().Select(static sent => sent.Message.Object.ToString()).Distinct());
        PromisedByAll("y", Ballot(1, "1.1"));
        Assert.Empty(Sent<Accepts>());
        PromisedByAll("x", Ballot(1, "1.1"));
        Assert.Empty(Told<Executed>());

        VoteFor("x 1 Part, y 1 Part");
        Assert.Single(Told<Executed>());
        AssertNothingIsProposed();
        Assert.Equal("0", Status("waiting"));
    }

    [Fact]
    public void The_primary_names_all_places_and_each_other_part_names_two()
    {
        Array.ForEach(["x", "y", "z"], Own);
        Propose("x,y,z=1");

        var parts = Vote().SelectMany(static round => round.Proposals).ToList();

        Assert.Equal(["xyz", "xy", "xz"], parts.Select(static part => string.Concat(part.Share!.Objects())));
        Assert.All(parts, static part => Assert.True(Validation.IsProposal(part, Self)));
    }

    /// <summary>The session table has the answer then.</summary>
    [Fact]
    public void A_finished_transaction_runs_again_when_its_client_retries()
    {
        Own("x");
        Own("y");
        for (var slot = 2; slot <= 3; slot++)
        {
            Propose("x,y=1");
            Propose("x,y=1");
            VoteFor($"x {slot} Part, y {slot} Part");
            AssertNothingIsProposed();
        }
    }

    [Fact]
    public void The_transactions_that_arrive_during_a_round_share_the_next_one()
    {
        Own("x");
        Own("y");
        Propose("x,y=1");
        Propose("y,x=2", asked: "2.1", session: 2);
        Propose("x,y=3", session: 3);

        VoteFor("x 2 Part, y 2 Part");
        VoteFor("x 3 Part, y 3 Part");
        AssertNothingIsProposed();
        Assert.Equal(("3", "0"), (Status("committed"), Status("waiting")));
    }

    [Fact]
    public void A_part_with_a_quorum_waits_for_the_others_and_blocks_its_object()
    {
        var round = ProposeWithQuorumOnlyForX();
        Propose("x=2", session: 2);
        Assert.Empty(Told<ExecuteDecided>());
        Assert.Empty(Told<Executed>());
        Assert.Empty(Sent<Accepts>());

        Accepted("1.3", round);
        Assert.Equal(2, Told<ExecuteDecided>().Sum(static learn => learn.Proposals.Count));
        Assert.Single(Told<Executed>());
        VoteFor("x 3");
    }

    /// <summary>Another replica may decide the record or not, so neither outcome is reported.</summary>
    [Fact]
    public void A_replica_that_loses_one_object_in_a_round_answers_nothing_and_gives_up_the_other()
    {
        ProposeWithQuorumOnlyForX();
        Tell(new BallotSeen(Key("y"), Ballot(5, "2.1")));
        Advance(1000);

        Assert.Empty(Told<Executed>());
        Assert.Empty(Told<ExecuteDecided>());
        Assert.Equal(("0", "0"), (Status("waiting"), Status("owned")));
    }

    /// <summary>The cleanup must state the part's slot as decided (rule 3).</summary>
    [Fact]
    public void A_cleanup_waits_for_a_part_that_is_being_proposed_again()
    {
        Place[] places = [new(Key("x"), Ballot(0, "1.1"), 1), new(Key("y"), Ballot(0, "1.1"), 1)];
        var part = new Share(ShareKind.Part, new TransactionId(9, 1), places, Batch.NoOp, []) { HasChanges = true };
        var write = new Proposal(places[1] with { Slot = 2 }, Block(5, 2, "y=1"), Decided: 1);
        var due = new CleanupsDue([new CleanUp(places[1], [1])], AreUrgent: false);
        Propose("y=2");
        PromisedWith(new Proposal(places[1], Batch.NoOp, part), write);

        Tell(due);
        VoteFor("y 1 Part, y 2");
        VoteFor("y 3 Cleanup, y 4");
    }

    /// <summary>1.2 refuses y without a higher ballot, as it does for a frozen key.</summary>
    private Accepts ProposeWithQuorumOnlyForX()
    {
        Own("x");
        Own("y");
        Propose("x,y=1");
        var round = Sent<Accepts>().Single(static sent => sent.To == Self).Message;
        Accepted("1.1", round);
        Accepted("1.2", round, new Refused(1, Key("y"), Ballot(1, "1.1")));
        return round;
    }
}
