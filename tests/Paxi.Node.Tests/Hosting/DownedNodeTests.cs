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
