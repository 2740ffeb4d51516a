using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Changes that add and remove voters in one step, and removed replicas that exit.</summary>
public sealed class SwapTests
{
    private static readonly TimeSpan s_step = TimeSpan.FromSeconds(10);

    /// <summary>The first instant at which a removed node may exit, or an operator may switch it off.</summary>
    [Theory]
    [InlineData("paxos", true)]
    [InlineData("paxos", false)]
    [InlineData("wpaxos", true)]
    [InlineData("epaxos", true)]
    [Trait("Category", "swarm")]
    public void The_new_voters_serve_alone_after_a_power_cut_at_the_end_of_a_swap(string algorithm, bool byAnswer)
    {
        using var cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm), new ClusterOptions { Zones = 1, Nodes = 3, SpareZones = 1 });
        cluster.Start();
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(new Set("k", "v"u8.ToArray()), s_step).Outcome);
        cluster.StartSpares();
        cluster.World.Advance(s_step);

        var answers = cluster.ChangeMembers(cluster.Replicas[0], cluster.Spares, cluster.Replicas);
        bool HasEnded() => byAnswer ? answers.Count > 0 : cluster.Replicas.Any(id => cluster.Epochs.EpochOf(id) == 3);
        cluster.World.Run(HasEnded, s_step);
        Assert.True(HasEnded());
        Assert.All(answers, static answer => Assert.Null(answer.Error));
        foreach (var node in cluster.Nodes)
        {
            node.Crash();
        }

        cluster.StartSpares();
        var reply = cluster.AddClient(cluster.Spares).Execute(new Get("k"), s_step);
        Assert.Equal(Outcome.Done, reply.Outcome);
        Assert.Equal("v"u8.ToArray(), reply.Value!.Value.ToArray());
        cluster.ThrowIfFailed();
    }

    /// <summary>A replica knows an epoch before its disk has it, and is asked for it meanwhile.</summary>
    [Fact]
    public void A_removal_is_not_confirmed_by_a_voter_whose_disk_is_still_writing()
    {
        using var cluster = new SimulatedCluster(
            ProtocolList.Find("paxos"), new ClusterOptions { Zones = 1, Nodes = 2 });
        var (stays, leaves) = (cluster.Replicas[0], cluster.Replicas[1]);
        var disk = cluster.Node(stays).Disk;
        cluster.Start();
        cluster.World.Advance(s_step);
        disk.Options = disk.Options with { WriteDelay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(700)) };
        var answers = cluster.ChangeMembers(leaves, [], [leaves]);
        cluster.World.Run(() => answers.Count > 0, 6 * s_step);
        Assert.Null(Assert.Single(answers).Error);
        Assert.Equal(3, Epoch.StoredIn(cluster.Node(stays).Store)!.Number);
    }

    [Theory]
    [Trait("Category", "swarm")]
    [InlineData("paxos", 1)]
    [InlineData("wpaxos", 2)]
    [InlineData("chain", 1)]
    [InlineData("epaxos", 1)]
    public void Survives_the_swarm_with_swaps(string algorithm, int zones)
    {
        var coverage = new Coverage();
        bool IsCovered() => coverage["voters swapped"] > 0 && coverage["removed replicas exited"] > 0;
        foreach (var seed in ExtendedRun.Seeds(2, 10, IsCovered))
        {
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), new RunOptions
            {
                Seed = seed,
                Zones = zones,
                Operations = 300,
                Clients = 8,
                Faults = FaultChoice.Parse("swarm,swap"),
            });
            Assert.True(report.Violation is null, $"seed {seed}: {report.Violation}");
            coverage.Add(report.Coverage);
        }

        Assert.True(coverage["voters swapped"] > 0, "no swap ended");
        Assert.True(coverage["removed replicas exited"] > 0, "no replica exited");
    }
}
