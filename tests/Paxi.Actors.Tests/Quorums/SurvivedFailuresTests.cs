using Paxi.Actors.Quorums;
using Xunit;

namespace Paxi.Actors.Tests.Quorums;

public sealed class SurvivedFailuresTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    [InlineData(3, 1)]
    [InlineData(3, 3)]
    [InlineData(2, 1, 1)]
    [InlineData(5, 2, 3)]
    [InlineData(3, 3, 3, 1)]
    [InlineData(1, 1, 1, 1, 1)]
    public void The_count_of_a_rule_equals_that_of_a_search(params int[] zones)
    {
        var members = Members(zones);
        QuorumSystem[] systems =
        [
            QuorumSystem.Majority(members), QuorumSystem.All(members), QuorumSystem.Grid(members),
            QuorumSystem.AllZones(members), QuorumSystem.ZoneMajority(members),
            .. Enumerable.Range(1, members.Length)
                .Select(q2 => QuorumSystem.Flexible(members, members.Length - q2 + 1, q2)),
            .. Enumerable.Range(0, zones.Length).Select(fz => QuorumSystem.FlexibleGrid(members, fz)),
            .. Enumerable.Range(0, zones.Length).Select(fz => QuorumSystem.FlexibleGrid(members, fz, zones.Min() - 1)),
        ];

        Assert.All(systems, static one => Assert.Equal(SurvivedFailures.Search(one), one.CountSurvivedFailures()));
    }

    [Fact]
    public void The_count_is_exact_for_a_large_grid()
    {
        int[] zones = [.. Enumerable.Repeat(3, 20)];

        Assert.Equal(new SurvivedFailures(1, 3), Count(zones));
        Assert.Equal(new SurvivedFailures(1, 2), Count([.. zones, 1]));

        static SurvivedFailures? Count(int[] sizes) =>
            QuorumSystem.FlexibleGrid(Members(sizes), fz: 1).CountSurvivedFailures();
    }

    private static ReplicaId[] Members(int[] zones) =>
    [
        .. zones.SelectMany(static (size, zone) =>
            Enumerable.Range(1, size).Select(node => new ReplicaId((ushort)(zone + 1), (ushort)node))),
    ];
}
