using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class EpochProposerTests : EpochComponentSpec
{
    [Fact]
    public void A_majority_of_promises_and_then_of_votes_decides_the_epoch()
    {
        Start();
        var (wanted, ballot) = (EpochOf(2, [A, B, C]), new Ballot(1, A));
        Parts.Proposer.Propose(wanted);
        Parts.Proposer.OnPromise(new EpochPromise(A, 2, ballot, Ballot.Zero, null));
        Assert.Null(Parts.Proposer.InPhase2);

        Parts.Proposer.OnPromise(new EpochPromise(B, 2, ballot, Ballot.Zero, null));
        Assert.Equal([A, B, C], Host.RecipientsOf<EpochAccept>());
        Assert.Null(Parts.Proposer.OnAccepted(new EpochAccepted(B, 2, ballot)));
        Assert.Equal(wanted, Parts.Proposer.OnAccepted(new EpochAccepted(C, 2, ballot)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_joint_epoch_that_could_not_end_is_discarded_only_by_a_majority_without_a_vote(bool hasSecondVote)
    {
        Start();
        var (wanted, joint) = (EpochOf(2, [A, B, C]), Current.ToJoint([A, D]));
        var (ballot, earlier) = (new Ballot(2, A), new Ballot(1, B));
        Parts.Proposer.Observe(earlier);
        Parts.Proposer.Propose(wanted);
        Parts.Proposer.OnPromise(new EpochPromise(A, 2, ballot, Ballot.Zero, null));
        Parts.Proposer.OnPromise(new EpochPromise(B, 2, ballot, earlier, joint));
        Assert.Null(Parts.Proposer.InPhase2);

        Parts.Proposer.OnPromise(
            hasSecondVote ? new(C, 2, ballot, earlier, joint) : new(C, 2, ballot, Ballot.Zero, null));
        Assert.Equal(hasSecondVote ? null : wanted, Parts.Proposer.InPhase2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_voter_counts_only_with_the_journal_that_the_joint_epoch_lists(bool hasThatJournal)
    {
        Start();
        var identity = Current.Identity!.With(D, JournalOf(D) + (hasThatJournal ? 0UL : 1UL));
        var joint = Current.ToJoint([A, D]) with { Identity = identity };
        var earlier = new Ballot(1, B);
        Hear(D);
        Parts.Proposer.Observe(earlier);
        for (var attempt = 1U; attempt <= 3; attempt++)
        {
            var ballot = new Ballot(attempt + 1, A);
            Parts.Proposer.Propose(EpochOf(2, [A, B, C]));
            Parts.Proposer.OnPromise(new EpochPromise(A, 2, ballot, Ballot.Zero, null));
            Parts.Proposer.OnPromise(new EpochPromise(B, 2, ballot, earlier, joint));
            Assert.Null(Parts.Proposer.InPhase2);
            Assert.Equal(hasThatJournal && attempt == 3, Parts.Proposer.TryContinue());
        }

        Assert.Equal(hasThatJournal ? joint : null, Parts.Proposer.InPhase2);
    }

    [Fact]
    public void A_retry_has_a_higher_ballot_than_a_rejection_and_a_longer_timeout()
    {
        Start();
        Parts.Proposer.Propose(EpochOf(2, [A, B, C]));
        Assert.InRange(Host.DelayOf<EpochProposer.ProposalDue>().TotalSeconds, 0.25, 0.5);

        Parts.Proposer.OnReject(new EpochReject(B, 2, new Ballot(1, A), new Ballot(5, B)));
        Parts.Proposer.Propose(EpochOf(2, [A, B, C]));
        Assert.Equal(new Ballot(6, A), Host.SentOf<EpochPrepare>()[^1].Ballot);
        Assert.InRange(Host.DelayOf<EpochProposer.ProposalDue>().TotalSeconds, 0.5, 1);
    }
}
