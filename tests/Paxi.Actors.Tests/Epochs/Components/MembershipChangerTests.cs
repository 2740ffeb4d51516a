using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class MembershipChangerTests : EpochComponentSpec
{
    private readonly List<ChangeEnded> _outcomes = [];

    [Fact]
    public void The_joint_epoch_waits_for_the_probe_and_for_the_new_voter()
    {
        BeginAddingD();
        Assert.Null(Parts.Changer.NextEpoch());
        Assert.Equal([B, C, D], Host.RecipientsOf<EpochPrepare>());

        Answer(B, D);
        Assert.Null(Parts.Changer.NextEpoch());

        Hear(D);
        var joint = Parts.Changer.NextEpoch()!;
        Assert.True(joint.IsJoint);
        Assert.Equal(JournalOf(D), joint.Identity!.JournalOf(D));
    }

    [Fact]
    public void A_change_is_refused_when_the_probe_finds_no_quorum()
    {
        BeginAddingD();
        Assert.Null(Parts.Changer.NextEpoch());
        Host.Pass(1.5);
        Assert.Null(Parts.Changer.NextEpoch());
        Assert.StartsWith("1.2, 1.3 are unreachable", Assert.Single(_outcomes).Error);
        Assert.Empty(Host.Timers);
    }

    [Fact]
    public void A_second_change_is_refused_while_the_first_continues()
    {
        BeginAddingD();
        Assert.False(Parts.Changer.TryBegin(new ChangeMembers([], [C]), _outcomes.Add));
        Assert.EndsWith("one change at a time", Assert.Single(_outcomes).Error);
        Assert.True(Parts.Changer.IsActive);
    }

    [Fact]
    public void A_timeout_in_the_joint_epoch_rolls_the_change_back_before_the_reply()
    {
        BeginAddingD();
        Enter(Current.ToJoint([A, B, C, D]));
        Assert.True(Parts.Changer.OnTimer());
        var rollback = Parts.Changer.NextEpoch()!;
        Assert.Equal(EpochOf(3, [A, B, C]), rollback);
        Assert.Empty(_outcomes);

        Enter(rollback);
        Assert.EndsWith("the members are as before", Assert.Single(_outcomes).Error);
    }

    [Fact]
    public void A_rollback_that_is_not_decided_leaves_the_outcome_unknown()
    {
        BeginAddingD();
        Enter(Current.ToJoint([A, B, C, D]));
        Assert.True(Parts.Changer.OnTimer());
        Assert.False(Parts.Changer.OnTimer());
        Assert.Equal(ChangeOutcome.Unknown, Assert.Single(_outcomes).Outcome);
    }

    [Fact]
    public void A_timeout_while_the_final_epoch_is_stored_is_no_refusal()
    {
        BeginAddingD();
        Enter(Current.ToJoint([A, B, C, D]));
        Parts.Learner.Learn(B, Current.ToFinal());
        Parts.Changer.OnTimer();
        Assert.Equal(ChangeOutcome.Unknown, Assert.Single(_outcomes).Outcome);
    }

    [Fact]
    public void An_earlier_proposal_neither_skips_the_probe_nor_ends_the_change()
    {
        BeginAddingD();
        var (earlier, ballot) = (Current.ToIdentified(Current.Identity!), Ballot.Zero.Next(A));
        Parts.Proposer.Propose(earlier);
        Parts.Proposer.OnPromise(new EpochPromise(A, 2, ballot, Ballot.Zero, null));
        Parts.Proposer.OnPromise(new EpochPromise(B, 2, ballot, Ballot.Zero, null));
        Assert.NotNull(Parts.Proposer.InPhase2);
        Parts.Changer.BeforeProposal();
        Assert.Null(Parts.Changer.NextEpoch());

        Enter(earlier);
        Assert.True(Parts.Changer.IsActive);
    }

    [Fact]
    public void A_member_that_starts_in_a_joint_epoch_rolls_it_back_when_the_copy_has_stalled()
    {
        Start(epoch: EpochOf(1, [A, B, C]).ToJoint([A, B]));
        Run(59);
        Assert.False(Parts.Changer.CanEndJointEpoch);
        Parts.Timeout.OnSyncAdvanced(B);
        Run(59);
        Assert.False(Parts.Changer.CanEndJointEpoch);
        Run(2);
        Assert.Equal(Current.ToAborted(), Parts.Changer.NextEpoch());
    }

    [Fact]
    public void A_member_that_was_paused_waits_for_progress_before_it_rolls_back()
    {
        Start(epoch: EpochOf(1, [A, B, C]).ToJoint([A, B]));
        Host.Pass(90);
        Assert.False(Parts.Changer.CanEndJointEpoch);
        Run(55);
        Assert.False(Parts.Changer.CanEndJointEpoch);
        Run(10);
        Assert.Equal(Current.ToAborted(), Parts.Changer.NextEpoch());
    }

    private void Run(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            Host.Pass(1);
            Parts.Timeout.OnInterval();
        }
    }

    private void BeginAddingD()
    {
        Start();
        Assert.True(Parts.Changer.TryBegin(new ChangeMembers([D], []), _outcomes.Add));
    }

    private void Answer(params ReplicaId[] peers) =>
        Assert.All(peers, peer => Assert.True(Parts.Changer.OnNotice(new EpochNotice(peer, Current))));
}
