using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class ClusterBootstrapTests : EpochComponentSpec
{
    [Fact]
    public void A_cluster_is_bootstrapped_at_once_when_all_voters_are_present()
    {
        StartNew();
        HearNew(B);
        Assert.Null(Parts.Bootstrap.Check());
        Assert.False(Parts.Bootstrap.MayVote);

        HearNew(C);
        Assert.Equal(A, Parts.Bootstrap.Check());
        Assert.True(Parts.Bootstrap.MayVote);
    }

    [Fact]
    public void A_majority_bootstraps_after_the_timeout_and_lists_only_its_own_journals()
    {
        StartNew();
        HearNew(B);
        Host.Pass(5);
        Assert.Equal(A, Parts.Bootstrap.Check());
        Assert.Equal([A, B], Parts.Bootstrap.FirstEpoch()!.Identity!.Journals.Keys);
    }

    [Fact]
    public void A_peer_that_takes_part_in_an_epoch_prevents_the_bootstrap()
    {
        StartNew();
        HearNew(B);
        Host.Pass(5);
        Hear(C);
        Assert.Null(Parts.Bootstrap.Check());
        Assert.False(Parts.Bootstrap.MayVote);
    }

    [Fact]
    public void With_bootstrap_off_the_replica_reports_once_why_it_waits()
    {
        StartNew(new EpochOptions { MayBootstrap = false });
        HearNew(B);
        HearNew(C);
        Host.Pass(5);
        Assert.Null(Parts.Bootstrap.Check());
        Assert.Null(Parts.Bootstrap.Check());
        Assert.Single(Host.ToReplica);
        Assert.Contains("paxi.bootstrap = off", LastDenial());
    }
}
