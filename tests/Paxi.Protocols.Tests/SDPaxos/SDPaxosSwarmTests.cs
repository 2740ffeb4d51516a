using Paxi.Actors.Clients;
using Paxi.Protocols.SDPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.SDPaxos;

[Trait("Category", "medium")]
public sealed class SDPaxosSwarmTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(7)]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm(int nodes)
    {
        var report = SimulationRun.Run(
            new SDPaxosProtocol(), new RunOptions { Seed = (ulong)nodes, Zones = 1, Nodes = nodes, Operations = 300, Clients = 8 });
        Assert.True(report.Passed, $"{report.Violation} {report.Undecided}");
    }

    /// <summary>The swarm seldom takes just the two that know a slot. More seeds: set <c>PAXI_SEEDS=first..last</c>.</summary>
    [Fact]
    public void Survives_faults_that_aim_at_the_sequencer_and_an_owner()
    {
        var seeds = (Environment.GetEnvironmentVariable("PAXI_SEEDS") ?? "1..3").Split("..");
        for (var seed = int.Parse(seeds[0]); seed <= int.Parse(seeds[^1]); seed++)
        {
            var fault = Record.Exception(() => Aim(seed));
            Assert.True(fault is null, $"seed {seed}: {fault}");
        }
    }

    private static void Aim(int seed)
    {
        var random = new Random(seed);
        using var cluster = new SimulatedCluster(new SDPaxosProtocol(), new ClusterOptions
        {
            Seed = (ulong)seed,
            Nodes = 5,
            Settings = $"batch.pace = 0ms\nsnapshot.every-slots = {random.Next(5, 200)}\nsnapshot.retain-slots = 3",
        });
        cluster.Start();
        var clients = cluster.Replicas.ToDictionary(static id => $"{id}", id => cluster.AddClient([id]));
        for (var round = 0; round < 8; round++)
        {
            Pass(500, 1500);
            var sequencer = $"{cluster.Leader}";
            var others = cluster.Replicas.Select(static id => $"{id}").Where(id => id != sequencer).ToArray();
            random.Shuffle(others);
            var (owner, witnesses) = (others[0], others[1..]);
            for (var step = 0; step < 20; step++)
            {
                // The witnesses fall behind one by one, each at another place.
                cluster.Network.CutOneWay([random.Next(8) == 0 ? owner : sequencer], [Any(witnesses)]);
                clients[random.Next(8) == 0 ? Any(witnesses) : owner].Send(new Set("k", new[] { (byte)round, (byte)step }), static _ => { });
                Pass(0, 6);
                RestartAtTimes(Any(others), 30);
            }

            cluster.Network.Partition(sequencer, owner);
            cluster.World.Run(() => $"{cluster.Leader}" != sequencer, TimeSpan.FromSeconds(3));
            Pass(0, 6);
            RestartAtTimes($"{cluster.Leader}", 2);
            cluster.Network.Heal();
            cluster.Network.Partition(random.Next(2) == 0 ? [sequencer, owner] : [sequencer, Any(witnesses)]);
            Pass(0, 1500);
            cluster.Network.Heal();
        }

        Assert.All(cluster.Replicas, id => Assert.Equal(Outcome.Done, cluster.AddClient([id]).Execute(new Get("k")).Outcome));
        cluster.ThrowIfFailed();

        string Any(string[] replicas) => replicas[random.Next(replicas.Length)];

        void Pass(int least, int most) => cluster.World.Advance(TimeSpan.FromMicroseconds(random.Next(1000 * least, 1000 * most)));

        void RestartAtTimes(string replica, int oneIn)
        {
            if (random.Next(oneIn) == 0)
            {
                cluster.Node(replica).Crash();
                cluster.Node(replica).Start();
            }
        }
    }
}
