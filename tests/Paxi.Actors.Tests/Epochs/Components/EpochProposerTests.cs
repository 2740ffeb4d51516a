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
