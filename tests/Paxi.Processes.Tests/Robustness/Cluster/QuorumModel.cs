namespace Paxi.Processes.Tests.Robustness;

/// <summary>What the test has done to a node. It never depends on how the node reacts to a fault.</summary>
internal enum NodeState
{
    Intact,
    Down,
    Paused,
    Isolated,
    DiskHung,

    /// <summary>It cannot reach the other replica that has this state.</summary>
    LinkCut,

    /// <summary>It replaces a voter or has moved, and the procedure is not complete.</summary>
    Arriving,
}

/// <param name="IsChanging">Whether a membership change may have added or removed its vote.</param>
internal readonly record struct Voter(int Zone, bool IsIntact, bool IsChanging = false);

/// <summary>Decides whether the intact voters form a quorum, independently of the product's quorum systems.</summary>
internal static class QuorumModel
{
    /// <summary>During a membership change, both the old and the new voters must have a quorum.</summary>
    public static bool HasQuorum(Topology topology, IReadOnlyList<Voter> voters) =>
        IsQuorum(topology, voters) && IsQuorum(topology, voters.Where(voter => !voter.IsChanging));

    private static bool IsQuorum(Topology topology, IEnumerable<Voter> voters)
    {
        if (topology.HasTotalOrder)
        {
            return HasMajority(voters);
        }

        var zones = voters.GroupBy(voter => voter.Zone).ToList();
        return zones.Count(HasMajority) >= Math.Max(zones.Count - topology.Fz, topology.Fz + 1);
    }

    private static bool HasMajority(IEnumerable<Voter> voters) => voters.Sum(voter => voter.IsIntact ? 1 : -1) > 0;
}
