using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The slots that a coordinator proposes at feature level 6.</summary>
public sealed class TwoPhaseCommitTests() : CoordinatorSpec(Levels.TwoPhase)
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

    /// <summary>Two of three votes decide the hold. The third vote and a duplicate change nothing.</summary>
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

    /// <summary>The holds do not name each other, and none waits until another is abandoned.</summary>
    [Fact]
    public void Holds_without_a_commit_are_abandoned_together()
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
}
