using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using Paxi.Actors.Configuration;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class DownedNodeTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>Its replica still votes; in quarantine it would be lost to the others until somebody restarts it.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task A_node_that_was_downed_alive_is_still_heard_and_learns_that_it_is_outside()
    {
        await using var cluster = new TestCluster(3);
        await cluster.StartAsync(1, 2, 3);
        var first = Cluster.Get(cluster[1].System);
        await cluster.UntilAsync("all are up", () => Task.FromResult(first.State.Members.Count(IsUp) == 3));
        var third = Cluster.Get(cluster[3].System).SelfAddress;
        first.Down(third);
        await cluster.UntilAsync("it is removed", () => Task.FromResult(first.State.Members.Count == 2));

        await cluster[3].Outside.WaitAsync(Patience);
        var roster = cluster[1].System.ActorSelection($"{third}/user/{AddressBookActor.Name}");
        Assert.NotEmpty(await roster.Ask<string>(AddressBookActor.Question, Patience));

        static bool IsUp(Member member) => member.Status == MemberStatus.Up;
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_downed_node_serves_until_the_quorum_does_not_need_it()
    {
        await using var cluster = new TestCluster(3);
        await DownSecondWithoutThirdAsync(cluster);
        await cluster.PutAsync(2, "key", "value");
        Assert.False(cluster[2].Outside.IsCompleted);

        await cluster.StartAsync(3);

        await cluster[2].Outside.WaitAsync(Patience);
    }

    [Theory]
    [Trait("Category", "processes")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_postponed_restart_does_not_block_a_replacement(bool atNewAddress)
    {
        await using var cluster = new TestCluster(3)
        {
            MissingAddressTimeout = atNewAddress ? TimeSpan.FromSeconds(3) : null,
        };
        await DownSecondWithoutThirdAsync(cluster);
        var old = cluster.Settings.Replicas[2].Remote.Port;
        var port = atNewAddress ? TestKit.FreePorts.Take(1)[0] : old;
        var text = await File.ReadAllTextAsync(cluster.ConfigurationFile);
        await File.WriteAllTextAsync(
            cluster.ConfigurationFile, text.Replace($":{old}\"", $":{port}\"", StringComparison.Ordinal));
        var settings = PaxiSettings.Load(
            cluster.ConfigurationFile, new SettingsOverrides { Data = Path.Combine(cluster.Directory, "empty") });
        using var stop = new CancellationTokenSource();

        var run = NodeHost.RunServerAsync(
            settings, TestCluster.Id(3), settings.Replicas[1].Remote.ToString(), cluster.Console, stop.Token);
        try
        {
            await cluster.UntilAsync("1.2 restarts", () => Task.FromResult(cluster[2].Outside.IsCompleted));
            await cluster.StopAsync(2);
            if (atNewAddress)
            {
                await cluster.StartAsync(2);
            }

            await cluster.UntilAsync("1.3 votes", () =>
                Task.FromResult(cluster.Console.ToString().Contains("1.3 votes", StringComparison.Ordinal)));
            await cluster.PutAsync(3, "key", "value");
        }
        finally
        {
            await stop.CancelAsync();
            await run;
        }
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_new_replica_at_a_known_address_ends_the_wait()
    {
        await using var cluster = new TestCluster(3) { MissingAddressTimeout = TimeSpan.Zero };
        await DownSecondWithoutThirdAsync(cluster);
        var text = await File.ReadAllTextAsync(cluster.ConfigurationFile);
        await File.WriteAllTextAsync(
            cluster.ConfigurationFile, text.Replace("\"1.3\"", "\"1.4\"", StringComparison.Ordinal));
        var settings = PaxiSettings.Load(cluster.ConfigurationFile, new SettingsOverrides { Data = cluster.Data });
        var (deployment, self) = (Deployment.Of(settings), settings.Replicas[2]);
        await using var node = new ReplicaNode(
            deployment, self, NodeStores.Open(deployment, [self])[0], null, cluster.Console);

        await node.StartAsync(CancellationToken.None);

        await cluster.UntilAsync("1.2 restarts", () => Task.FromResult(cluster[2].Outside.IsCompleted));
    }

    /// <summary>Neither release 0.4.0 nor an embedded replica has a <see cref="RestartActor"/>.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task An_unready_voter_of_an_earlier_release_does_not_end_the_wait()
    {
        await using var cluster = new TestCluster(3) { MissingAddressTimeout = TimeSpan.Zero };
        await StartThreeAsync(cluster);
        var restart = await cluster[3].System.ActorSelection($"/user/{RestartActor.Name}").ResolveOne(Patience);
        await restart.GracefulStop(Patience);
        await cluster.GetAsync(3, "crash?t=0");

        Down(cluster, 2);

        await AssertWaitsAsync(cluster, 2);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task Nodes_that_are_downed_together_leave_a_quorum()
    {
        await using var cluster = new TestCluster(3);
        await StartThreeAsync(cluster);
        Down(cluster, 2);
        Down(cluster, 3);
        await Task.WhenAny(cluster[2].Outside, cluster[3].Outside).WaitAsync(Patience);
        var (first, second) = cluster[2].Outside.IsCompleted ? (2, 3) : (3, 2);
        await AssertWaitsAsync(cluster, second);

        await cluster.StopAsync(first);
        await cluster.StartAsync(first);

        await cluster[second].Outside.WaitAsync(Patience);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_running_node_is_not_downed_with_the_silent_one_that_reported_it_as_unreachable()
    {
        await using var cluster = new TestCluster(5, "journal = memory");
        await cluster.StartAsync(1, 2, 3, 4, 5);
        var clusters = Enumerable.Range(1, 5).ToDictionary(node => node, node => Cluster.Get(cluster[node].System));
        await cluster.UntilAsync("all are up", () => Task.FromResult(clusters.Values.All(
            static one => one.State.Members.Count(member => member.Status == MemberStatus.Up) == 5)));
        var nodes = clusters.Keys.OrderBy(node => clusters[node].SelfAddress != clusters[1].State.Leader).ToList();
        var (leader, healthy, silent, stopped) = (clusters[nodes[0]], nodes[2], nodes[3], nodes[4]);
        ((IRemoteActorRefProvider)clusters[silent].System.Provider).Quarantine(
            clusters[healthy].SelfAddress, AddressUidExtension.Uid(cluster[healthy].System));
        await UntilUnreachableAsync(1);

        // A port whose backlog is full neither accepts nor refuses a connection.
        await cluster.AbortAsync(silent);
        using var port = new TcpListener(IPAddress.Loopback, clusters[silent].SelfAddress.Port!.Value);
        port.Start(backlog: 0);
        await UntilUnreachableAsync(2);
        await cluster.AbortAsync(stopped);
        leader.Down(clusters[stopped].SelfAddress);

        await cluster.UntilAsync("both are removed", () => Task.FromResult(leader.State.Members.Count <= 3));
        Assert.Contains(leader.State.Members, member => member.Address.Equals(clusters[healthy].SelfAddress));

        Task UntilUnreachableAsync(int count) => cluster.UntilAsync(
            $"{count} are unreachable", () => Task.FromResult(leader.State.Unreachable.Count >= count));
    }

    /// <summary>Akka does this by itself if a connection from the peer's previous process arrives late.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public async Task A_running_node_that_was_quarantined_is_reached_again()
    {
        await using var cluster = new TestCluster(2);
        await cluster.StartAsync(1, 2);
        var (first, second) = ((ExtendedActorSystem)cluster[1].System, cluster[2].System);
        var address = Cluster.Get(second).SelfAddress;
        var roster = first.ActorSelection($"{address}/user/{AddressBookActor.Name}");
        await cluster.UntilAsync("it answers", AnswersAsync);

        ((IRemoteActorRefProvider)first.Provider).Quarantine(address, AddressUidExtension.Uid(second));

        await cluster.UntilAsync("it answers again", AnswersAsync);

        async Task<bool> AnswersAsync() =>
            await roster.Ask<string>(AddressBookActor.Question, TimeSpan.FromSeconds(1)) != "";
    }

    private static async Task StartThreeAsync(TestCluster cluster)
    {
        await cluster.StartAsync(1, 2, 3);
        await cluster.UntilMembersAsync(1, "1.1:Up 1.2:Up 1.3:Up");
        await cluster.PutAsync(3, "key", "first");
    }

    private static async Task DownSecondWithoutThirdAsync(TestCluster cluster)
    {
        await StartThreeAsync(cluster);
        await cluster.StopAsync(3);
        Down(cluster, 2);
        await AssertWaitsAsync(cluster, 2);
    }

    private static void Down(TestCluster cluster, int node) =>
        Cluster.Get(cluster[1].System).Down(Cluster.Get(cluster[node].System).SelfAddress);

    private static async Task AssertWaitsAsync(TestCluster cluster, int node)
    {
        await cluster.UntilAsync("it decides", () => Task.FromResult(cluster[node].Outside.IsCompleted
            || cluster.Console.ToString().Contains($"1.{node} warning: postponing", StringComparison.Ordinal)));
        Assert.False(cluster[node].Outside.IsCompleted, "it restarts although the quorum needs it");
    }
}
