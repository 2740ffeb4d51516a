using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Reads of objects: answered by the owner, once a quorum of phase 2 has confirmed that it is the owner still. <c>x=?</c> reads x.</summary>
public sealed class OwnedReadsTests() : OwnersSpec("retransmit-interval = 50ms, heartbeat-interval = 20ms, election-timeout = 100ms, batch.max-waiting = 6")
{
    [Fact]
    public void A_read_needs_a_quorum_and_no_slot()
    {
        Own("x");
        Propose("x=?");
        var asked = Sent<Confirm>();
        Assert.Equal(["1.1", "1.2", "1.3"], asked.Select(static sent => sent.To.ToString()));
        Confirmed("1.1", asked[0].Message);
        Confirmed("1.1", asked[0].Message);
        Assert.Empty(Told<ReadsConfirmed>());
        Confirmed("1.3", asked[0].Message);
        var reads = Assert.Single(Told<ReadsConfirmed>());
        Assert.Equal((2L, "x=?"), (reads.Places.Single().Slot, Text(reads.Reads)));
        Assert.Empty(Sent<Accepts>());
        Assert.Equal(("0", "1"), (Status("waiting"), Status("reads")));
    }

    /// <summary>What came together is confirmed together, and what was decided before is told to the learner before.</summary>
    [Fact]
    public void Reads_of_many_objects_share_a_round()
    {
        Own("x");
        Own("y");
        Tell(new Propose(Block(1, 1, "x=?", "y=?")) { Asked = Self });
        var round = Sent<Confirm>().Select(static sent => sent.Message).Distinct().Single();
        Assert.Equal(["x", "y"], round.Places.Select(static place => place.Object.ToString()));
        Confirmed("1.1", round);
        Confirmed("1.2", round);
        Assert.Equal("x=? y=?", Text(Assert.Single(Told<ReadsConfirmed>()).Reads));
    }

    /// <summary>An acceptor has promised the object to another replica: only that one can know what is the newest.</summary>
    [Fact]
    public void A_read_that_is_refused_goes_to_the_winner()
    {
        Own("x");
        Own("y");
        Tell(new Propose(Block(1, 1, "x=?", "y=?")) { Asked = Replica("1.2") });
        var round = Sent<Confirm>()[0].Message;
        Tell(new Confirmed(Replica("1.2"), round.Start, round.Round, [new Refused(0, Key("x"), Ballot(2, "2.1"))]));
        var passed = Assert.Single(Told<PassOn>());
        Assert.Equal((Replica("2.1"), Replica("1.2"), "x=?"), (passed.To, passed.Asked, Text(passed.Batch)));
        Confirmed("1.1", round);
        Assert.Equal("y=?", Text(Assert.Single(Told<ReadsConfirmed>()).Reads));
        Assert.Equal("0", Status("waiting"));
    }

    /// <summary>The owner before may have answered a client for what phase 1 finds in votes. Until that is decided again a read has a slot behind it, like a write.</summary>
    [Fact]
    public void A_read_behind_what_phase_1_found_goes_through_the_log()
    {
        var ballot = Ballot(1, "1.1");
        Propose("x=?");

        // Its own acceptor knows the object, so it is not absent.
        var absence = Sent<Confirm>()[0].Message;
        Tell(new Confirmed(Self, absence.Start, absence.Round, [new Refused(0, Key("x"), default)]));
        Promised("1.1", "x", ballot, 1, 0, new Proposal(new Place(Key("x"), Ballot(0, "2.1"), 1), Block(5, 1, "x=1")));
        foreach (var from in new[] { "1.2", "2.1", "2.2", "3.1", "3.2" })
        {
            Promised(from, "x", ballot);
        }

        Propose("x=?", sequence: 2);
        Assert.Equal(["x=1", "x=?", "x=?"], Vote().SelectMany(static round => round.Proposals).Select(static proposal => Text(proposal.Batch)));
        Assert.Empty(Sent<Confirm>());
        Propose("x=?", sequence: 3);
        Assert.Equal(4, Sent<Confirm>()[0].Message.Places.Single().Slot);
    }

    /// <summary>Commands of a block for the same object take effect in their order.</summary>
    [Fact]
    public void A_read_behind_a_write_of_its_block_goes_through_the_log()
    {
        Own("x");
        Tell(new Propose(Block(1, 1, "x=2", "x=?")) { Asked = Self });
        Assert.Equal("x=2 x=?", Text(Vote().Single().Proposals.Single().Batch));
        Assert.Empty(Sent<Confirm>());
    }

    /// <summary>The gateway does not count such a block towards the quota.</summary>
    [Fact]
    public void A_write_in_the_mode_leader_is_refused()
    {
        Own("x");
        Tell(new Propose(Block(1, 1, "x=2")) { Asked = Self, Mode = ReadMode.Leader });
        Assert.Single(Told<Executed>());
        Assert.Empty(Sent<Accepts>());
    }

    [Fact]
    public void A_read_without_a_quorum_is_asked_again_and_given_up()
    {
        Own("x");
        Propose("x=?");
        Confirmed("1.1", Sent<Confirm>()[0].Message);
        Advance(80);
        Assert.Equal(8, Sent<Confirm>().Select(static sent => sent.To).Distinct().Count());
        Assert.Equal("1", Status("waiting"));
        Advance(400);
        Sent<Confirm>();
        Assert.Equal(("0", "1"), (Status("waiting"), Status("dropped")));
        Advance(200);
        Assert.Empty(Sent<Confirm>());
    }

    private void Confirmed(string from, Confirm confirm) => Tell(new Confirmed(Replica(from), confirm.Start, confirm.Round, []));
}
