using Akka.Actor;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Samples.Counting;

/// <summary>Tests an application's actor against a failover and a partition. It needs only Paxi.TestKit.</summary>
[Trait("Category", "swarm")]
public sealed class CounterSpec : ClusterSpec
{
    /// <summary>Set this to true, and some seeds fail because an increment counts twice.</summary>
    public bool StartsOver { get; init; }

    [Theory]
    [MemberData(nameof(Seeds), 20)]
    public void Each_increment_counts_once(int seed)
    {
        var cluster = StartCluster("paxos", seed: seed);
        var counter = Sys.ActorOf(Props.Create(() => new Counter(cluster.Client(), StartsOver)));
        counter.Tell(new Increment());
        ExpectMsg(1);

        // At a random moment of the next increment, the leader restarts, and the client is cut off until it gives up.
        counter.Tell(new Increment());
        World.Advance(TimeSpan.FromMilliseconds(10) * World.Random.NextDouble());
        cluster.Node(cluster.Leader!.Value).Restart();
        cluster.Network.Partition("1.1", "1.2", "1.3");
        World.Advance(TimeSpan.FromSeconds(12));
        cluster.Network.Heal();

        ExpectMsg(2);
    }
}
