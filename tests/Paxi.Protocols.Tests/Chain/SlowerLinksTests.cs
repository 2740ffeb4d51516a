using Paxi.Actors.Clients;
using Paxi.Protocols.Chain;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Chain;

/// <summary>Links that were short once are long for good: the chain heals as it does where they always were.</summary>
public sealed class SlowerLinksTests
{
    [Theory]
    [InlineData("300ms", 200, 200, true)]
    [InlineData("300ms", 1, 200, true)]
    [InlineData("1s", 1, 300, false)]
    [InlineData("1s", 300, 300, false)]
    [InlineData("2s", 1, 250, false)]
    [Trait("Category", "swarm")]
    public void A_crashed_or_disconnected_tail_is_dropped(string silence, int before, int after, bool dies)
    {
        using var cluster = new SimulatedCluster(new ChainProtocol(), new ClusterOptions { Settings = $"protocol.chain.leave-out-after = {silence}", Network = Links(before) });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(10));
        cluster.Network.Options = Links(after);
        cluster.World.Advance(TimeSpan.FromSeconds(30));

        if (dies)
        {
            cluster.Node("1.3").Crash();
        }
        else
        {
            cluster.Network.Link("1.2", "1.3").IsCut = cluster.Network.Link("1.3", "1.2").IsCut = true;
        }

        cluster.World.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal(2, cluster.Epochs.Newest.Lineup?.Members.Length);
        Assert.Equal(Outcome.Done, cluster.AddClient([cluster.Replicas[0]]).Execute(new Set("x", new byte[1])).Outcome);
        cluster.ThrowIfFailed();
    }

    private static NetworkOptions Links(int milliseconds) => new() { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(milliseconds)) };
}
