using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A request for y finds a part in doubt, which this replica proposed before it was restarted.</summary>
public sealed class PartRecoveryTests : CoordinatorSpec
{
    private static readonly TransactionId s_id = new(9, 1);
    private static readonly Place[] s_places = [new(Key("x"), Ballot(0, "1.1"), 1), new(Key("y"), Ballot(0, "1.1"), 1)];
    private static readonly Share s_part = new(ShareKind.Part, s_id, s_places, Batch.NoOp, []) { HasChanges = true };

    public PartRecoveryTests()
    {
        Propose("y=1");
        Assert.Equal("y", Asked());
        PromisedWith(new Proposal(s_places[1], Batch.NoOp, s_part));
        AssertNothingIsProposed();
        Assert.Equal("x", Asked());
    }

    private ReplicaId[] Phase1Quorum => [.. Quorums.Members.Where(static member => member.Node <= 2)];

    [Fact]
    public void If_all_parts_are_found_they_are_proposed_in_a_round_that_names_the_new_ballots()
    {
        PromisedWith(new Proposal(s_places[0], Block(5, 1, "x,y=1"), s_part));

        var parts = Vote().SelectMany(static round => round.Proposals).Select(static vote => vote.Share!).ToList();
        Assert.Equal([s_id, s_id], parts.Select(static part => part.Id));
        Ballot[] named = [.. parts.SelectMany(static part => part.Places, static (_, place) => place.Ballot)];
        Assert.Equal([Ballot(1, "1.1")], named.Distinct());
        VoteFor("y 2");
    }

    [Fact]
    public void If_the_primary_has_no_part_a_no_op_replaces_the_found_one()
    {
        PromisedByAll("x", Ballot(1, "1.1"));
        AssertNothingIsProposed();

        ConfirmBallots();
        VoteFor("y 1");
        VoteFor("y 2");
    }

    [Fact]
    public void A_part_that_is_found_in_a_released_object_during_the_recovery_is_resolved_after_it()
    {
        PromisedByAll("x", Ballot(1, "1.1"));
        Tell(new BallotSeen(Key("x"), Ballot(2, "1.2")));
        Tell(new Handover(Replica("1.2"), Key("x"), Ballot(2, "1.2")));
        Advance(10);
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Promised(member.ToString(), "x", Ballot(3, "1.1"), votes: [new Proposal(s_places[0], Batch.NoOp, s_part)]);
        }

        ConfirmBallots();
        VoteFor("y 1");
        VoteFor("y 2");

        ConfirmBallots();
        VoteFor("x 1");
    }

    [Fact]
    public void If_the_primary_has_a_receipt_the_part_is_proposed_alone()
    {
        Receipts.Add((Key("x"), s_id));
        FindPrimaryExecuted();

        VoteFor("y 1 Part");
        VoteFor("y 2");
    }

    /// <summary>The receipt may have been dropped after another replica took y and went past the part.</summary>
    [Fact]
    public void If_the_primary_is_executed_without_a_receipt_the_no_op_waits_for_a_confirmation()
    {
        FindPrimaryExecuted();
        var confirm = Sent<Confirm>()[0].Message;
        Report(confirm, SlotCoverage.Uncovered, Phase1Quorum);
        Tell(new Confirmed(Replica("1.1"), confirm.Start, confirm.Round, []));
        AssertNothingIsProposed();

        Tell(new Confirmed(Replica("1.2"), confirm.Start, confirm.Round, []));
        VoteFor("y 1");
        VoteFor("y 2");
    }

    /// <summary>The receipt may have been forgotten because any one zone covers the slot of y.</summary>
    [Fact]
    public void The_no_op_waits_until_a_phase_1_quorum_does_not_cover_its_slot()
    {
        FindPrimaryExecuted();
        var confirm = Sent<Confirm>()[0].Message;
        Tell(new Confirmed(Replica("1.1"), confirm.Start, confirm.Round, []));
        Tell(new Confirmed(Replica("1.2"), confirm.Start, confirm.Round, []));
        Report(confirm, SlotCoverage.Uncovered, Phase1Quorum[..^1]);
        AssertNothingIsProposed();

        Report(confirm, SlotCoverage.Empty, Phase1Quorum[^1..]);
        VoteFor("y 1");
        VoteFor("y 2");
    }

    [Fact]
    public void If_an_acceptor_covers_the_slot_the_part_is_proposed_alone()
    {
        FindPrimaryExecuted();
        Report(Sent<Confirm>()[0].Message, SlotCoverage.Covered, [Replica("3.3")]);

        VoteFor("y 1 Part");
        VoteFor("y 2");
    }

    [Fact]
    public void If_the_confirmation_is_refused_nothing_is_proposed()
    {
        FindPrimaryExecuted();
        var confirm = Sent<Confirm>()[0].Message;
        Report(confirm, SlotCoverage.Uncovered, Phase1Quorum);
        Tell(new Confirmed(Replica("1.1"), confirm.Start, confirm.Round, []));
        Tell(new Confirmed(Replica("1.2"), confirm.Start, confirm.Round, [new Refused(0, Key("y"), Ballot(5, "2.1"))]));
        Tell(new Confirmed(Replica("1.3"), confirm.Start, confirm.Round, []));

        AssertNothingIsProposed();
    }

    private void Report(Confirm confirm, SlotCoverage slot, ReplicaId[] acceptors) =>
        Array.ForEach(acceptors, from => Tell(new CoverageKnown(from, confirm.Start, confirm.Round, [slot])));

    private void ConfirmBallots()
    {
        var confirm = Sent<Confirm>()[0].Message;
        Report(confirm, SlotCoverage.Uncovered, Phase1Quorum);
        Tell(new Confirmed(Replica("1.1"), confirm.Start, confirm.Round, []));
        Tell(new Confirmed(Replica("1.2"), confirm.Start, confirm.Round, []));
    }

    private void FindPrimaryExecuted()
    {
        Execute(Key("x"), 1);
        foreach (var member in Quorums.Members.Where(static member => member.Node <= 2))
        {
            Tell(new Promise(member, Key("x"), Ballot(1, "1.1"), 1, IsLast: true, Truncated: 1, Decided: 1, []));
        }
    }
}
