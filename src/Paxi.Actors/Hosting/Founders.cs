using System.Collections.Immutable;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Hosting;

/// <summary>
/// The initial voters ("founders") that a new cluster would have. A node without data determines them from the answers
/// of its seed nodes. Once a founder knows all of them, it starts its replica with that list, and waits like one with a
/// list in <c>paxi.address</c>. That creates no cluster (see ClusterBootstrap.cs).
/// </summary>
/// <param name="Voters">In the order of their IDs; empty if there is an obstacle.</param>
/// <param name="Obstacle">Why the node cannot start its replica as a founder; null if it can.</param>
internal sealed record Founders(ImmutableArray<ReplicaAddress> Voters, string? Obstacle)
{
    /// <param name="listed">The IDs in <c>initial-voters</c>; empty if the seed nodes are the founders.</param>
    /// <param name="answers">
    /// One for each entry of the seed nodes, even this node's, and those of other nodes. None is in a cluster.
    /// </param>
    public static Founders Find(ReplicaAddress self, ImmutableArray<ReplicaId> listed, SeedAnswer[] answers)
    {
        var found = listed.IsEmpty ? AmongSeeds(answers) : AmongAll(self, listed, answers);
        if (found.Obstacle is not null)
        {
            return found;
        }

        if (found.Voters.GroupBy(static voter => voter.Id).FirstOrDefault(static id => id.Count() > 1) is { } twins)
        {
            return NotFound($"{string.Join(" and ", twins.Select(static twin => twin.Remote))} have the same ID "
                + $"{twins.Key}; give each node its own");
        }

        return found.Voters.Any(voter => voter.Id == self.Id && voter.Remote.Equals(self.Remote))
            ? found
            : NotFound($"{self.Id} is not an initial voter, so the cluster must be created at one of "
                + string.Join(", ", found.Voters.Select(static voter => $"{voter.Id} ({voter.Remote})")));
    }

    private static Founders AmongSeeds(SeedAnswer[] answers)
    {
        var seeds = Array.FindAll(answers, static answer => answer.IsSeed);
        var absent = Array.FindAll(seeds, static seed => seed.State != SeedState.Empty);
        if (absent.Length > 0)
        {
            var advice = Array.Exists(absent, static seed => seed.State == SeedState.NoReplica)
                ? $". If a seed node is to host no replica, list the IDs in paxi.{StartSettings.InitialVotersKey}"
                : "";
            return NotFound($"a new cluster needs every seed node: {string.Join<SeedAnswer>("; ", absent)}{advice}");
        }

        // Stale DNS can cause this, and the node that one name should lead to may have data.
        if (seeds.GroupBy(static seed => seed.Replica!.Remote).FirstOrDefault(static at => at.Count() > 1) is { } names)
        {
            return NotFound($"the seed nodes {string.Join(" and ", names.Select(static name => name.Node))} lead to "
                + "the same node; list each node once");
        }

        return Found(seeds.Select(static seed => seed.Replica!));
    }

    private static Founders AmongAll(ReplicaAddress self, ImmutableArray<ReplicaId> listed, SeedAnswer[] answers)
    {
        var present = answers.Select(static answer => answer.Replica).OfType<ReplicaAddress>().Prepend(self)
            .Where(replica => listed.Contains(replica.Id)).DistinctBy(static one => (one.Id, one.Remote)).ToList();
        var missing = listed.Except(present.Select(static replica => replica.Id)).ToList();
        return missing.Count == 0
            ? Found(present)
            : NotFound($"a new cluster needs every initial voter, and {self.Id} has not found "
                + $"{string.Join(", ", missing)}: {string.Join("; ", answers.Where(static answer => answer.IsSeed))}");
    }

    private static Founders Found(IEnumerable<ReplicaAddress> voters) =>
        new([.. voters.OrderBy(static voter => voter.Id)], Obstacle: null);

    private static Founders NotFound(string obstacle) => new([], obstacle);
}
