using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class ReadLeasesTests : EpochComponentSpec
{
    private static readonly EpochAccept s_dropsC =
        new(B, new Ballot(1, B), EpochOf(1, [A, B, C]).ToLineup(new Lineup([A, B], 2)));

    [Fact]
    public void A_lease_needs_a_majority_and_counts_from_the_request()
    {
        Start(WithInSyncSet);
        var (requested, extensions) = (Host.Now, new List<LeaseExtended>());
        Parts.Leases.Acquire(1, extensions.Add);
        var round = Host.SentOf<LeaseQuery>()[0].Round;
        Host.Pass(0.5);
        Parts.Leases.OnGrant(new LeaseGrant(A, 1, round));
        Assert.Empty(extensions);

        Parts.Leases.OnGrant(new LeaseGrant(B, 1, round));
        Assert.Equal(requested + WithInSyncSet.LeaseTerm, Assert.Single(extensions).Until);
    }

    [Fact]
    public void A_vote_to_drop_a_holder_waits_for_its_lease_which_is_not_renewed()
    {
        Start(WithInSyncSet);
        Parts.Leases.OnQuery(new LeaseQuery(C, 1, Round: 1), votedFor: null);
        Host.Pass(0.25);
        Assert.True(Parts.Leases.TryDefer(s_dropsC));
        Assert.Equal(TimeSpan.FromSeconds(0.75), Host.DelayOf<ReadLeases.LeaseExpired>());

        Parts.Leases.OnQuery(new LeaseQuery(C, 1, Round: 2), votedFor: null);
        Assert.Equal(1, Assert.Single(Host.SentOf<LeaseGrant>()).Round);
        Host.Pass(0.75);
        Assert.False(Parts.Leases.TryDefer(s_dropsC));
    }

    [Fact]
    public void No_lease_is_granted_after_a_vote_to_drop_the_requester()
    {
        Start(WithInSyncSet);
        Parts.Leases.OnQuery(new LeaseQuery(C, 1, Round: 1), s_dropsC.Epoch);
        Parts.Leases.OnQuery(new LeaseQuery(B, 1, Round: 1), s_dropsC.Epoch);
        Assert.Equal([B], Host.RecipientsOf<LeaseGrant>());
    }

    [Fact]
    public void After_a_restart_every_member_is_assumed_to_hold_a_lease()
    {
        Start(WithInSyncSet);
        Parts.Leases.Start([A, B, C]);
        Assert.True(Parts.Leases.TryDefer(s_dropsC));
    }
}
