using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using Paxi.Actors.Membership;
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
}
