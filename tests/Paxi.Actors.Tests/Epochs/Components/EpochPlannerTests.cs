using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class EpochPlannerTests : EpochComponentSpec
{
    [Fact]
    public void Nothing_is_proposed_until_there_is_something_to_record()
    {
        Start(epoch: new Epoch(1, [A, B, C]) { Identity = EpochOf(1, [A, B]).Identity });
        Parts.Planner.Advance();
        Assert.Empty(Host.Sent);

        Hear(C);
        Parts.Planner.Advance();
        Parts.Planner.Advance();
        Assert.Equal([A, B, C], Host.RecipientsOf<EpochPrepare>());
    }

    [Fact]
    public void A_member_that_does_not_drive_the_change_ends_the_joint_epoch_after_a_delay()
    {
        Start(epoch: EpochOf(1, [A, B, C]).ToJoint([B, C]));
        Hear(B);
        Hear(C);
        Parts.Planner.Advance();
        Assert.Empty(Host.Sent);
        Assert.InRange(Host.DelayOf<EpochProposer.ProposalDue>().TotalSeconds, 1, 2.5);

        Parts.Planner.OnProposalDue();
        Assert.Equal([A, B, C], Host.RecipientsOf<EpochPrepare>());
    }
}
