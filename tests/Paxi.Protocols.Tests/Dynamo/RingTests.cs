using Paxi.Actors;
using Paxi.Protocols.Dynamo;
using Xunit;

namespace Paxi.Protocols.Tests.Dynamo;

/// <summary>Dynamo, sections 4.2 and 4.3.</summary>
public sealed class RingTests
{
    [Fact]
    public void Owners_are_in_distinct_zones_and_have_similar_shares()
    {
        var owners = Owners(zones: 5, nodes: 3);
        Assert.All(owners, static three => Assert.Equal(3, three.DistinctBy(static owner => owner.Zone).Count()));
        var shares = owners.SelectMany(static three => three).CountBy(static owner => owner).ToArray();
        Assert.Equal(15, shares.Length);
        Assert.All(shares, static share => Assert.InRange(share.Value / (3.0 * Ring.Partitions / 15), 0.6, 1.4));
    }

    [Fact]
    public void Keys_move_only_to_a_replica_that_joins() => Assert.Equal(
        [new ReplicaId(1, 6)], Owners(1, 6).Zip(Owners(1, 5)).SelectMany(static pair => pair.First.Except(pair.Second)).Distinct());

    private static ReplicaId[][] Owners(int zones, int nodes)
    {
        var ids = Enumerable.Range(0, zones * nodes).Select(at => new ReplicaId((ushort)(1 + (at / nodes)), (ushort)(1 + (at % nodes))));
        var ring = new Ring([.. ids], 64);
        return [.. Enumerable.Range(0, Ring.Partitions).Select(partition => ring.PreferenceList(partition)[..3])];
    }
}
