using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class RejoiningHolderTests
{
    /// <summary>Its promise would end a thief's wait for the lease of a removed process with the same ID.</summary>
    [Theory]
    [InlineData("leader", 1)]
    [InlineData("log", 3)]
    [Trait("Category", "swarm")]
    public void A_replica_gets_no_vote_while_an_earlier_lease_of_its_ID_may_last(string mode, long epochMeanwhile)
    {
        using var cluster = Regions.Start(
            WPaxosProtocol.WPaxos, $"read = {mode}, election-timeout = 4s, lease.duration = 4s", spareZones: 1);
        cluster.StartSpares();
        var answers = cluster.ChangeMembers(cluster.Replicas[0], cluster.Spares, []);

        cluster.World.Advance(TimeSpan.FromSeconds(3.9));
        Assert.Equal(epochMeanwhile, cluster.Epochs.Newest.Number);
        cluster.World.Advance(TimeSpan.FromSeconds(4));
        Assert.Null(Assert.Single(answers).Error);
    }
}
