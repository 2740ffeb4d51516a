using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class EpochHeartbeatsTests : EpochComponentSpec
{
    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 20)]
    public void Heartbeats_are_rare_unless_a_change_is_under_way(bool isChanging, int expected)
    {
        Start();
        for (var interval = 0; interval < 20; interval++)
        {
            Parts.Heartbeats.OnInterval(isChanging);
        }

        Assert.Equal(expected, Host.RecipientsOf<EpochHeartbeat>().Count(to => to == B));
        Assert.Equal([A, B, C], Host.RecipientsOf<EpochIdentity>());
    }

    [Fact]
    public void Notices_to_a_peer_that_is_behind_are_rate_limited()
    {
        Start();
        Parts.Heartbeats.Reconcile(B, 0);
        Parts.Heartbeats.Reconcile(B, 0);
        Assert.Single(Host.SentOf<EpochNotice>());

        Host.Pass(0.125);
        Parts.Heartbeats.Reconcile(B, 0);
        Assert.Equal([B, B], Host.RecipientsOf<EpochNotice>());
    }

    [Fact]
    public void A_joint_epoch_is_reported_only_when_it_is_on_disk()
    {
        Start();
        Parts.Learner.Learn(B, Current.ToJoint([A, B]));
        Parts.Heartbeats.Send(B, withIdentity: false);
        Assert.Equal(1, Host.SentOf<EpochHeartbeat>()[^1].Number);

        Parts.Activator.TryActivate(Current);
        Assert.Equal(2, Host.SentOf<EpochHeartbeat>()[^1].Number);
    }

    [Fact]
    public void The_ID_of_a_new_journal_is_reported_only_when_it_is_on_disk()
    {
        StartNew(journal: 0);
        Assert.Same(LocalJournal.IdStored.Instance, Assert.Single(Host.Writes));
        Parts.Heartbeats.Query(B);
        Assert.Empty(Host.SentOf<EpochIdentity>());

        Parts.Journal.MarkDurable();
        Parts.Heartbeats.Query(B);
        Assert.Equal(Parts.Journal.Id, Assert.Single(Host.SentOf<EpochIdentity>()).Journal);
    }
}
