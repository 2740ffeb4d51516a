using System.Text;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>A state machine that has reached its bound takes nothing that grows it, and all else.</summary>
public sealed class BoundTests
{
    private const string Full =
        ": the state machine has reached its MaxStateBytes, 100; it takes only commands that do not grow it";

    [Theory]
    [InlineData("paxos", "invalid")]
    [InlineData("chain", "invalid")]
    [InlineData("sdpaxos", "invalid")]
    [InlineData("raft", "invalid")]
    [InlineData("paxos_groups", "invalid")]
    [InlineData("epaxos", "refused")]
    [InlineData("wpaxos", "refused")]
    [Trait("Category", "swarm")]
    public void At_the_size_limit_only_commands_that_grow_the_state_are_refused(string algorithm, string how)
    {
        using var files = new MachineCluster(algorithm, () => new NewFiles(most: 100));
        Assert.Equal("100", files.Do("put a 100"));
        files.Wait(1);
        Assert.Equal($"Failed: {how}{Full}", files.Do("put a 101"));
        files.Cluster.Node("2.1").Restart();
        files.Wait(3);
        Assert.Equal($"Failed: {how}{Full}", files.Do("put a 101", at: "2.1"));
        Assert.Equal("100", files.Do("size a"));
        Assert.Equal("0", files.Do("drop a"));
        files.Wait(1);
        Assert.Equal("50", files.Do("put a 50", at: "2.1"));
        files.Cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("epaxos")]
    [InlineData("wpaxos")]
    [Trait("Category", "swarm")]
    public void At_the_bound_replicas_stay_alike_under_faults(string algorithm)
    {
        for (var seed = 1UL; seed <= 2; seed++)
        {
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), new RunOptions
            {
                Seed = seed,
                Nodes = 1,
                Operations = 150,
                Clients = 6,
                StateMachine = () => new PartedFiles(most: 100),
                Commands = random => Encoding.UTF8.GetBytes(
                    random.Next(4) == 0 ? $"drop f{random.Next(5)}" : $"put f{random.Next(5)} {random.Next(30, 90)}"),
            });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            Assert.NotEqual(0, report.Coverage["operations failed"]);
        }
    }
}
