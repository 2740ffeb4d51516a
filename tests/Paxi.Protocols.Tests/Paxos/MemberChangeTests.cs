using Paxi.Protocols.Paxos;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>Multi-Paxos.</summary>
public sealed class MemberChangeTests(ITestOutputHelper output) : MemberChangeSpec(output, new PaxosProtocol(), longestStall: 500)
{
    [Theory]
    [InlineData("")]
    [InlineData("quorum { q1 = 8, q2 = 5 }")]
    [Trait("Category", "swarm")]
    public void A_zone_joins_and_another_leaves_while_clients_work(string settings)
    {
        Start(settings);
        var joined = Change([.. Cluster.Spares], []);
        Assert.Null(joined.Error);
        Assert.Equal(3, joined.Epoch.Number);
        Assert.True(Slowest.TotalMilliseconds < 100, $"nobody has to be elected, and {Slowest} went by");
        Work(1);
        var left = Change([], [.. Cluster.Replicas.Where(static id => id.Zone == 1)]);
        Assert.Null(left.Error);
        Assert.Equal(5, left.Epoch.Number);
        Assert.Equal([2, 3, 4], left.Epoch.Voters.Select(static id => (int)id.Zone).Distinct());
        Work(2);
        Finish();
    }

    /// <summary>However large the state is, a change costs no reading of it.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void Who_stays_a_member_goes_on_with_the_state_in_memory()
    {
        Start("snapshot.every-slots = 16, snapshot.every-bytes = 1");
        Work(1);
        var left = Change([], [.. Cluster.Replicas.Where(static id => id.Zone == 1)]);
        Assert.Null(left.Error);
        Work(1);
        Assert.Equal(0, Cluster.Coverage["snapshots restored"]);
        Cluster.Nodes[^1].Restart();
        Work(1);
        Assert.Equal(1, Cluster.Coverage["snapshots restored"]);
        Finish();
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_zone_joins_although_the_network_loses_and_replicas_crash() => JoinAmongFaults("", 12);
}
