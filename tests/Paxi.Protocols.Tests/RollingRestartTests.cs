using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests;

/// <summary>Rolling restarts of the protocols that have many leaders. All times are virtual milliseconds.</summary>
public sealed class RollingRestartTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("wpaxos")]
    [ExtendedData("m2paxos")]
    [ExtendedData("kpaxos")]
    [ExtendedData("paxos_groups")]
    [ExtendedData("vpaxos")]
    [ExtendedData("wankeeper")]
    [Trait("Category", "swarm")]
    public void Nine_replicas_restart_under_load_without_a_failed_or_slow_request(string algorithm)
    {
        using var load = new OrderlyStopLoad(ProtocolList.Find(algorithm), 3, 3);
        var replicas = load.Cluster.Replicas;
        foreach (var (index, replica) in replicas.Index())
        {
            load.AddClient([.. replicas[index..], .. replicas[..index]], $"k{index % 7}");
        }

        load.Run(200);
        load.Slowest = 0;
        foreach (var replica in replicas)
        {
            load.Stop(replica);
            load.Run(50);
            load.Cluster.Start();

            // A restarted acceptor of paxos_groups waits for the lease that it may have granted before.
            load.Run(450);
        }

        load.Finish();
        output.WriteLine($"{algorithm}: the slowest request took {load.Slowest:0} ms");
        Assert.InRange(load.Slowest, 1, 100);
    }
}
