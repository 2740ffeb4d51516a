using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class EpochVoterTests : EpochComponentSpec
{
    [Fact]
    public void A_promise_goes_through_the_journal_and_a_lower_ballot_is_rejected()
    {
        Start();
        Parts.Voter.OnPrepare(new EpochPrepare(C, 2, new Ballot(2, C)));
        Assert.Single(Host.Writes);
        Assert.Empty(Host.Sent);

        Parts.Voter.OnPrepare(new EpochPrepare(B, 2, new Ballot(1, B)));
        Assert.Single(Host.Writes);
        Assert.Equal([B], Host.RecipientsOf<EpochReject>());
    }

    [Fact]
    public void A_request_from_a_replica_that_is_no_member_is_refused()
    {
        Start();
        Parts.Voter.OnPrepare(new EpochPrepare(D, 2, new Ballot(1, D)));
        Assert.Equal(1, Parts.Voter.Refused);
        Assert.Empty(Host.Writes);
    }
}
