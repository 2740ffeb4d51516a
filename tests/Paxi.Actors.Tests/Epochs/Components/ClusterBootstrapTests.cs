using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class ClusterBootstrapTests : EpochComponentSpec
{
    private static readonly EpochOptions s_onRequest = new() { HowToBootstrap = "ask" };

    [Fact]
    public void Replicas_with_nothing_to_lose_bootstrap_when_all_are_present()
    {
        StartNew();
        HearNew(B);
        Host.Pass(5);
        Assert.Null(Parts.Bootstrap.Check());

        HearNew(C);
        Assert.Equal(A, Parts.Bootstrap.Check());
        Assert.Equal([A, B, C], Parts.Bootstrap.FirstEpoch()!.Identity!.Journals.Keys);
    }

    [Fact]
    public void A_peer_that_takes_part_in_an_epoch_prevents_the_bootstrap()
    {
        StartNew(s_onRequest);
        HearNew(B);
        Hear(C);

        Assert.Equal(BootstrapState.Waiting, Parts.Bootstrap.OnRequest(BootstrapRequest.Instance).State);
        Assert.Null(Parts.Bootstrap.Check());
    }

    [Fact]
    public void A_replica_reports_once_why_it_waits_and_proposes_on_request()
    {
        StartNew(s_onRequest);
        HearNew(B);
        HearNew(C);
        Host.Pass(5);
        Assert.Null(Parts.Bootstrap.Check());
        Assert.Null(Parts.Bootstrap.Check());
        Assert.Single(Host.ToReplica);
        Assert.EndsWith("and ask once", LastDenial());

        Assert.Equal(BootstrapState.Proposed, Parts.Bootstrap.OnRequest(BootstrapRequest.Instance).State);
        Assert.Equal(A, Parts.Bootstrap.Check());
    }
}
