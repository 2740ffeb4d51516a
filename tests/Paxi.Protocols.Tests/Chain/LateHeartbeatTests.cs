using Paxi.Actors.Clients;
using Paxi.Protocols.Chain;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Chain;

/// <summary>
/// What a replica sent before it died comes for a while after: it is no sign of life, and nobody waits for the replica
/// because of it.
/// </summary>
public sealed class LateHeartbeatTests
{
    private static readonly TimeSpan s_silence = TimeSpan.FromMilliseconds(600);

    [Fact]
    public void A_crashed_member_is_dropped_although_its_delayed_heartbeats_still_arrive()
    {
        using var cluster = new SimulatedCluster(
            new ChainProtocol(), new ClusterOptions { Settings = "protocol.chain.leave-out-after = 600ms" });
        var world = cluster.World;
        cluster.Start();
        var client = cluster.AddClient([cluster.Replicas[0], cluster.Replicas[1]]);
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", new byte[1])).Outcome);
        world.Advance(TimeSpan.FromSeconds(2));

        var links =
            cluster.Network.Links.Where(static link => link is { To.Name: "1.1" or "1.2", From.Name: "1.3" }).ToArray();
        foreach (var link in links)
        {
            link.IsHeld = true;
        }

        world.Advance(s_silence * 0.75);
        cluster.Node("1.3").Crash();
        for (var parts = 6; parts > 0; parts--)
        {
            foreach (var link in links)
            {
                for (var left = (link.HeldCount + parts - 1) / parts; left > 0; left--)
                {
                    link.Deliver();
                }
            }

            world.Advance(s_silence / 2);
        }

        Assert.Equal(2, cluster.Epochs.Newest.Lineup?.Members.Length);
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", new byte[2])).Outcome);
        cluster.ThrowIfFailed();
    }
}
