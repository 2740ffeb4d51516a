using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Epochs;

namespace Paxi.Actors.Replicas;

/// <summary>How many zones or voters may fail, whichever they are.</summary>
/// <param name="IsExact">False if larger failures were not examined, because there are too many of them.</param>
internal readonly record struct FailureCount(int Count, bool IsExact)
{
    public bool IsBelow(FailureCount other) => IsExact && Count < other.Count;

    public string Describe(string unit) => $"any {Count} {unit}{(Count == 1 ? "" : "s")}{(IsExact ? "" : " at least")}";
}

/// <summary>The failures after which every operation on the keys of one placement rule continues.</summary>
/// <param name="Prefix">Empty for the keys without a rule.</param>
internal sealed record FaultTolerance(string Prefix, FailureCount Zones, FailureCount Voters)
{
    /// <summary>
    /// A protocol's rule can only be tried on each set of failures. This many sets of one size cover every failure of
    /// up to 11 voters or zones.
    /// </summary>
    private const int MaxFailureSets = 500;

    public string Description => (Zones.Count, Voters.Count) switch
    {
        (_, 0) => "none",
        (0, _) => $"{Voters.Describe("voter")}, but not a whole zone",
        _ => $"{Zones.Describe("zone")}, or {Voters.Describe("voter")}",
    };

    /// <summary>One result for each rule, with the default rule last.</summary>
    /// <exception cref="ArgumentException">The settings do not fit the voters.</exception>
    public static FaultTolerance[] Of(ClusterQuorums quorums, RunningVoters running) =>
        quorums.Rules.IsEmpty
            ? [Of("", running, quorums.SurvivesWith)]
            : [.. quorums.Rules.Select(rule => Of(rule.Prefix, running, rule.Quorums.HasBothQuorums))];

    /// <summary>The tolerance while all voters run and are connected; empty if the rules do not fit them.</summary>
    /// <param name="settings">The section <c>paxi</c>.</param>
    public static FaultTolerance[] AtBest(
        IProtocol protocol, Config settings, ImmutableArray<ReplicaId> voters, Placement? placement)
    {
        try
        {
            var inSync = protocol.LeavesOutAfter(settings) is null ? [] : voters;
            var quorums = new ClusterQuorums(protocol, settings, voters, inSync, placement);
            return Of(quorums, new RunningVoters(voters, static (_, _) => true));
        }
        catch (ArgumentException)
        {
            return [];
        }
    }

    public bool IsBelow(FaultTolerance other) => Zones.IsBelow(other.Zones) || Voters.IsBelow(other.Voters);

    private static FaultTolerance Of(string prefix, RunningVoters running, Func<HashSet<ReplicaId>, bool> isQuorum)
    {
        return new(
            prefix,
            Count([.. running.Ids.GroupBy(static voter => voter.Zone)], Serves),
            Count([.. running.Ids.Chunk(1)], Serves));

        bool Serves(HashSet<ReplicaId> survivors) => running.HaveQuorum(survivors, isQuorum);
    }

    /// <param name="units">The groups of voters that fail together.</param>
    private static FailureCount Count(IEnumerable<ReplicaId>[] units, Func<HashSet<ReplicaId>, bool> serves)
    {
        for (var size = 1; size < units.Length; size++)
        {
            foreach (var (tried, failed) in Subsets(units.Length, size).Index())
            {
                if (tried == MaxFailureSets)
                {
                    return new(size - 1, IsExact: false);
                }

                if (!serves([.. units.Where((_, index) => !failed.Contains(index)).SelectMany(static unit => unit)]))
                {
                    return new(size - 1, IsExact: true);
                }
            }
        }

        return new(Math.Max(0, units.Length - 1), IsExact: true);
    }

    /// <summary>Every choice of <paramref name="size"/> numbers below <paramref name="count"/>.</summary>
    private static IEnumerable<int[]> Subsets(int count, int size) => size == 0
        ? [[]]
        : Enumerable.Range(size - 1, count - size + 1)
            .SelectMany(highest => Subsets(highest, size - 1).Select(lower => (int[])[.. lower, highest]));
}
