using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;
using Xunit;
using static Paxi.TestKit.Tests.CustomStateMachines.TallyCluster;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>
/// The same state machine without versions on all replicas, which refuses bad input often: that must stop nothing.
/// </summary>
[Trait("Category", "medium")]
public sealed class OrdinaryRefusalTests
{
    private const string Invalid = "Failed: invalid: no such command";

    public static TheoryData<string> Logs => RepairTests.Logs;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void All_replicas_restart_with_refusals_in_their_logs(int nodes)
    {
        using var tally =
            new TallyCluster("paxos", [], new ClusterOptions { Nodes = nodes, Settings = "snapshot.every-slots = 12" });
        for (var round = 1; round <= 6; round++)
        {
            Assert.Equal([Invalid, $"{round}", Invalid], [tally.Do("garbage"), tally.Do("add 1"), tally.Do("garbage")]);
            tally.Cluster.Nodes.ToList().ForEach(static node => node.Restart());
            tally.Wait(2);
        }

        Assert.Equal("6", tally.ReadAt(nodes));
        Assert.Empty(tally.Errors);
    }

    [Fact]
    public void A_majority_goes_on_when_the_only_voter_that_could_tell_of_a_refusal_is_down()
    {
        for (var seed = 1UL; seed <= 4; seed++)
        {
            var options =
                new ClusterOptions { Seed = seed, Settings = "snapshot { every-slots = 90, retain-slots = 0 }" };
            using var tally = new TallyCluster("paxos", [], options);
            tally.Elect(3);
            tally.Cluster.Node(Id(2)).Crash();
            Assert.Equal(Invalid, tally.Do("garbage"));
            for (var count = 0; count < 90 && tally.Of(3, "snapshot", "learner") == "0"; count++)
            {
                tally.Do("add 0");
            }

            // 1.2 gets the slot in a snapshot of 1.3, so only 1.3 can tell 1.1, which executes it again, what became of
            // it.
            tally.Cluster.Node(Id(2)).Start();
            tally.Wait(2);
            tally.Cluster.Node(Id(3)).Crash();
            tally.Cluster.Node(Id(1)).Restart();
            tally.Wait(4);
            Assert.Equal(["1", Invalid], [tally.Do("add 1"), tally.Do("garbage")]);
            tally.Wait(1);
            Assert.Equal("no 1 1", $"{tally.Of(1, "astray")} {tally.Of(1, "repairs")} {tally.ReadAt(1)}");
            Assert.Empty(tally.Errors);
        }
    }

    [Fact]
    public void A_replica_that_restarts_alone_reads_nothing_behind_a_refusal_until_a_majority_is_back()
    {
        using var tally = new TallyCluster("paxos", []);
        Assert.Equal([Invalid, "1", "2"], [tally.Do("garbage"), tally.Do("add 1"), tally.Do("add 1")]);
        tally.Cluster.Nodes.ToList().ForEach(static node => node.Crash());
        tally.Cluster.Node(Id(1)).Start();
        Assert.DoesNotMatch(@"^\d+$", tally.ReadAt(1));
        tally.Cluster.Node(Id(2)).Start();
        tally.Wait(3);
        Assert.Equal("2", tally.ReadAt(1));
    }

    [Fact]
    public void The_members_change_while_commands_are_refused()
    {
        using var files = new MachineCluster("paxos", () => new Tally(true));
        var (client, replies) = (files.Cluster.AddClient(), new List<string>());
        files.Do("garbage");
        files.Restart("4.1", () => new Tally(true));
        files.Cluster.ChangeMembers(Id(1), [new Actors.ReplicaId(4, 1)], [new Actors.ReplicaId(2, 1)]);
        for (var count = 0; count < 200; count++)
        {
            client.Send(Command("garbage"), reply => replies.Add(MachineCluster.Show(reply)));
            files.Wait(0.02);
        }

        files.Wait(4);
        Assert.Equal(Enumerable.Repeat(Invalid, 200), replies);
        Assert.Equal("1.1 3.1 4.1", string.Join(' ', files.Cluster.Epochs.Newest.Voters));
    }

    [Theory]
    [MemberData(nameof(Logs))]
    [Trait("Category", "swarm")]
    public void After_crashes_and_catch_ups_a_majority_answers(string algorithm)
    {
        for (var seed = 1; seed <= 2; seed++)
        {
            var random = new Random(seed);
            using var tally = new TallyCluster(algorithm, [], new ClusterOptions
            {
                Seed = (ulong)seed,
                Settings = $"snapshot {{ every-slots = {random.Next(10, 60)}, retain-slots = 0 }}",
            });
            var client = tally.Cluster.AddClient();
            for (var round = 0; round < 4; round++)
            {
                var down = tally.Cluster.Nodes[random.Next(3)];
                down.Crash();
                tally.Cluster.Nodes.Where(node => node.IsUp && random.Next(2) == 0).ToList().ForEach(
                    static node => node.Restart());
                tally.Wait(3);
                for (var count = random.Next(3, 15); count > 0; count--)
                {
                    Assert.Equal(Outcome.Done, client.Execute(Command("add 1")).Outcome);
                    Assert.Equal(Invalid, MachineCluster.Show(client.Execute(Command("garbage"))));
                }

                down.Start();
                tally.Wait(3);
            }

            Assert.Empty(tally.Errors);
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void A_refusal_does_not_wait_until_the_middle_of_a_chain_hears_of_the_decision(int nodes)
    {
        using var tally = new TallyCluster("chain", [], new ClusterOptions { Nodes = nodes });
        var client = tally.Cluster.AddClient();
        client.Execute(Command("add 1"));
        tally.Wait(3);
        var start = tally.Cluster.World.Now;
        for (var count = 0; count < 10; count++)
        {
            Assert.Equal(Invalid, MachineCluster.Show(client.Execute(Command("garbage"))));
        }

        Assert.InRange(tally.Cluster.World.Now - start, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
        tally.Cluster.Checks.ThrowIfViolated();
    }

    [Fact]
    public void A_slow_voter_delays_the_refusal_and_no_other_client()
    {
        using var tally = new TallyCluster("paxos", []);
        tally.Elect(3);
        var (wrong, right, replies) =
            (tally.Cluster.AddClient([Id(3)]), tally.Cluster.AddClient([Id(3)]), new List<string>());
        Assert.All([wrong, right], client => Assert.Equal(Outcome.Done, client.Execute(Command("add 0")).Outcome));
        tally.Wait(1);
        tally.Cluster.Network.Link(Id(1), Id(3)).Clog(TimeSpan.FromMilliseconds(150));
        wrong.Send(Command("garbage"), reply => replies.Add(MachineCluster.Show(reply)));
        tally.Wait(0.01);
        right.Send(Command("add 1"), reply => replies.Add(MachineCluster.Show(reply)));
        tally.Wait(0.05);
        Assert.Equal(["1"], replies);
        tally.Wait(0.15);
        Assert.Equal(["1", Invalid], replies);
    }
}
