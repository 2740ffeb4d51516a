using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Remoting.Configuration;

namespace Paxi.Actors.Hosting;

// How empty nodes agree on the voters of a new cluster.
//
// Each node reports its ID and that it is empty. Once all of its initial voters have done so, it also reports their
// IDs. It starts its replica when each of them reports the same IDs. From there on, they act like replicas with that
// list in paxi.address: ClusterBootstrap needs a majority of them, and Paxos decides the first epoch.
//
// The list never depends on which nodes happen to answer. A partition therefore cannot give two groups their own lists,
// and no cluster is bootstrapped while an initial voter, which may have earlier data, is down. Nothing is stored
// before the replica starts, so a node that restarts without an epoch repeats these steps and gets the same list.

/// <param name="Voters">The initial voters in the order of their IDs; empty while they are not known.</param>
/// <param name="Obstacle">Why the node must not start its replica; null if it may.</param>
internal sealed record BootstrapVerdict(ImmutableArray<ReplicaAddress> Voters, string? Obstacle);

/// <summary>Decides whether an empty node that has found no cluster may bootstrap one. It does no I/O.</summary>
internal static class BootstrapRule
{
    /// <param name="isRequested">See <see cref="BootstrapPermission.Requested"/>.</param>
    public static BootstrapVerdict Alone(ReplicaAddress self, IEnumerable<SeedAnswer> answers, bool isRequested)
    {
        var doubts = answers.Where(answer => answer.Replica?.Remote.Equals(self.Remote) != true
            && (isRequested ? answer.State is SeedState.Starting or SeedState.Listening : answer.MayHaveData)).ToList();
        return new BootstrapVerdict([self], doubts.Count == 0 ? null : MayHaveData(doubts));
    }

    /// <param name="listed">The IDs in <c>initial-voters</c>; empty if the seed nodes are the initial voters.</param>
    /// <param name="answers">One for each entry of the seed nodes, even this node's, and those of other nodes.</param>
    public static BootstrapVerdict Together(
        ReplicaAddress self, ImmutableArray<ReplicaId> listed, IReadOnlyList<SeedAnswer> answers)
    {
        var starting = answers.Where(static answer => answer.State == SeedState.Starting).ToList();
        if (starting.Count > 0)
        {
            return Unknown(MayHaveData(starting));
        }

        var found = listed.IsEmpty ? FindSeeds(answers) : FindListed(self, listed, answers);
        if (found.Obstacle is not null)
        {
            return found;
        }

        if (found.Voters.GroupBy(static voter => voter.Id).FirstOrDefault(static id => id.Count() > 1) is { } twins)
        {
            return Unknown($"{string.Join(" and ", twins.Select(static twin => twin.Remote))} have the same ID "
                + $"{twins.Key}; give each node its own");
        }

        var ids = found.Voters.Select(static voter => voter.Id).ToList();
        if (!found.Voters.Any(voter => voter.Id == self.Id && voter.Remote.Equals(self.Remote)))
        {
            return Unknown($"the initial voters {string.Join(", ", ids)} have not bootstrapped the cluster yet");
        }

        var dissenting = answers.Where(answer => answer.Replica is { } other && other.Id != self.Id
            && found.Voters.Contains(other) && !ids.SequenceEqual(answer.Cluster!.InitialVoters ?? [])).ToList();
        return dissenting.Count == 0 ? found : found with
        {
            Obstacle = $"its initial voters are {string.Join(", ", ids)}, but {string.Join("; ", dissenting)}",
        };
    }

    private static BootstrapVerdict FindSeeds(IReadOnlyList<SeedAnswer> answers)
    {
        var seeds = answers.Where(static answer => answer.IsSeed).ToList();
        var absent = seeds.FindAll(static seed => seed.State != SeedState.Empty);
        if (absent.Count > 0)
        {
            var advice = absent.Exists(static seed => seed.State == SeedState.NoReplica)
                ? $". If a seed node is to host no replica, list the IDs in paxi.{StartSettings.InitialVotersKey}"
                : "";
            return Unknown($"a new cluster needs every seed node: {string.Join("; ", absent)}{advice}");
        }

        // Stale DNS can cause this, and the node that one name should lead to may have data.
        if (seeds.GroupBy(static seed => seed.Replica!.Remote).FirstOrDefault(static at => at.Count() > 1) is { } names)
        {
            return Unknown($"the seed nodes {string.Join(" and ", names.Select(static name => name.Node))} lead to "
                + "the same node; list each node once");
        }

        // One name for several machines would otherwise let each of them bootstrap alone.
        return seeds.Count < 2 ? Unknown(StartAdvice.TooFewSeeds) : Found(seeds.Select(static seed => seed.Replica!));
    }

    private static BootstrapVerdict FindListed(
        ReplicaAddress self, ImmutableArray<ReplicaId> listed, IReadOnlyList<SeedAnswer> answers)
    {
        // The cluster may have grown beyond its initial voters. A seed node that refuses connections may join later.
        var doubts = answers
            .Where(static one => one is { IsSeed: true, State: SeedState.Listening or SeedState.Silent }).ToList();
        if (doubts.Count > 0)
        {
            return Unknown(MayHaveData(doubts));
        }

        var present = answers.Select(static answer => answer.Replica).OfType<ReplicaAddress>().Prepend(self)
            .Where(replica => listed.Contains(replica.Id)).DistinctBy(static one => (one.Id, one.Remote)).ToList();
        var missing = listed.Except(present.Select(static replica => replica.Id)).ToList();
        return missing.Count == 0
            ? Found(present)
            : Unknown($"a new cluster needs every initial voter, and it has not found {string.Join(", ", missing)}: "
                + string.Join("; ", answers.Where(static answer => answer.IsSeed)));
    }

    private static string MayHaveData(IEnumerable<SeedAnswer> answers) =>
        $"another node may have the cluster's data: {string.Join("; ", answers)}";

    private static BootstrapVerdict Found(IEnumerable<ReplicaAddress> voters) =>
        new([.. voters.OrderBy(static voter => voter.Id)], Obstacle: null);

    private static BootstrapVerdict Unknown(string obstacle) => new([], obstacle);
}
