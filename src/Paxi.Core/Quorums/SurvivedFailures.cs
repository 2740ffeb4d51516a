using System.Numerics;

namespace Paxi.Actors.Quorums;

/// <summary>How many zones, or how many members, may fail in any choice and leave quorums of both phases.</summary>
internal readonly record struct SurvivedFailures(int Zones, int Members)
{
    /// <summary>The failures that both rules survive.</summary>
    public static SurvivedFailures Of(MemberGrid grid, Threshold phase1, Threshold phase2)
    {
        var (first, second) = (Of(grid, phase1), Of(grid, phase2));
        return new(Math.Min(first.Zones, second.Zones), Math.Min(first.Members, second.Members));
    }

    /// <summary>Tries every set of failures, so the system must be small.</summary>
    public static SurvivedFailures Search(QuorumSystem quorums)
    {
        var grid = new MemberGrid(quorums.Members);
        var (zones, members) = (grid.Zones, grid.Members.Length);
        for (var failed = 1UL; failed <= grid.All; failed++)
        {
            var rest = new VoteSet(grid.All & ~failed);
            if (!quorums.IsPhase1Quorum(rest) || !quorums.IsPhase2Quorum(rest))
            {
                zones = Math.Min(zones, CountZones(grid, failed));
                members = Math.Min(members, BitOperations.PopCount(failed));
            }
        }

        return new(zones - 1, members - 1);
    }

    private static int CountZones(MemberGrid grid, ulong members) =>
        grid.ZoneMasks.Count(zone => (zone & members) != 0);

    private static SurvivedFailures Of(MemberGrid grid, Threshold rule)
    {
        int[] sizes = [.. Enumerable.Range(0, grid.Zones).Select(grid.ZoneSize)];
        if (!rule.CountsZones)
        {
            var spare = grid.Members.Length - rule.Overall;
            int[] largestFirst = [.. sizes.OrderDescending()];
            return new(Enumerable.Range(1, grid.Zones).Count(lost => largestFirst.Take(lost).Sum() <= spare), spare);
        }

        // In the worst case, the failures stop the zones that need the fewest of them.
        int[] costs = [.. sizes.Select((size, zone) => size - rule.InZone[zone] + 1).Where(static cost => cost > 0)];
        var spareZones = costs.Length - rule.Zones;
        return new(spareZones, costs.Order().Take(spareZones + 1).Sum() - 1);
    }
}
