using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Ohio claims a counter that the transactions of all regions change. Times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class ClaimantLatencyTests : IDisposable
{
    /// <summary>The round trip between Ohio and Virginia, which is also a round of either.</summary>
    private const double Round = 11;

    private readonly ThreeRegionCluster _cluster = new();

    public ClaimantLatencyTests()
    {
        _cluster.Do(Ohio, Write("count"));
        foreach (var zone in new[] { Ohio, Virginia })
        {
            _cluster.ClientIn(zone).Send(Transfer("count", $"first/{zone}"), static _ => { });
        }

        _cluster.Do(Ohio, Write("own"));
        _cluster.Do(Ohio, Transfer("count", "own"));
        _cluster.Advance(0.5);
        Assert.Equal(1, _cluster.Count(Ohio, "contended"));
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>Ohio waits 49 ms for California's promise, which ends the lease on the job.</summary>
    [Fact]
    public void A_claimed_key_stays_available_while_a_distant_key_of_another_transaction_is_taken()
    {
        _cluster.Do(California, Write("job"));
        _cluster.Advance(0.2);
        Reply? distant = null;

        _cluster.ClientIn(California).Send(Transfer("count", "job"), reply => distant = reply);
        _cluster.Advance(0.03);

        Assert.Equal(1, Math.Round(_cluster.Time(Ohio, Transfer("count", "own")) / Round));
        _cluster.Advance(0.1);
        Assert.Equal(Outcome.Done, distant?.Outcome);
    }

    /// <summary>The three round trips are the forwarding, phase 1 and the joint round.</summary>
    [Fact]
    public void The_claimant_does_not_repeat_the_write_that_precedes_a_transaction()
    {
        _cluster.Do(Virginia, Write("job"));

        Assert.Equal(3, Math.Round(_cluster.Time(Virginia, Transfer("count", "job")) / Round));
    }
}
