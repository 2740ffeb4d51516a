using Akka.Actor;
using Akka.Cluster;
using Paxi.Actors.Epochs;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Paxi.Remoting.Discovery;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>A node that starts its actor system anew, to get into the Akka.Cluster again.</summary>
public sealed class SuccessionTests
{
    [Fact]
    public async Task One_that_joined_without_a_file_keeps_the_voters_that_came_after_it()
    {
        await using var cluster = new TestCluster(1);
        await cluster.StartAsync(1);
        await cluster.UntilLedAsync();
        var told = await ClusterInfoAsync(cluster[1]);
        await cluster.StopAsync(1);

        var (deployment, self, later) = (Deployment.Of(cluster.Settings), cluster.Settings.Replicas[0], TestCluster.Id(2));
        var arrival = new Arrival(told.Epoch!, [self.Remote], []) { Told = told };
        await using var node = new ReplicaNode(deployment, self, NodeStores.Open(deployment, [self])[0], arrival, cluster.Console);
        await node.StartAsync(CancellationToken.None);
        await cluster.UntilAsync("it has begun", async () => (await ClusterInfoAsync(node)).Epoch is not null);
        RosterOf(node).Tell(new Epoch(2, [self.Id, later]));
        RosterOf(node).Tell(new MembershipView([new MemberView(later, new UniqueAddress(self.Remote.WithPort(1), 7), "Up", true)]));
        Assert.NotNull((await ClusterInfoAsync(node)).Find(later));

        await using var next = await node.SucceedAsync(cluster.Console);
        var kept = new ClusterInfoFile(cluster.Settings, self, cluster.Console.Error).Read()!;
        Assert.Equal((2L, true), (kept.Epoch!.Number, kept.Find(later) is not null));
    }

    private static ActorSelection RosterOf(ReplicaNode node) =>
        node.System.ActorSelection($"/user/{AddressBookActor.Name}");

    private static async Task<ClusterInfo> ClusterInfoAsync(ReplicaNode node) =>
        ClusterInfo.Parse(await RosterOf(node).Ask<string>(AddressBookActor.Question, TimeSpan.FromSeconds(30)))!;
}
