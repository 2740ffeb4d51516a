using System.Collections.Immutable;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>Finds out whether more voters would lower the number of failures that some keys survive.</summary>
/// <param name="epoch">The epoch before the join. It must not be joint.</param>
/// <param name="quorumsOf">The protocol's quorums for a set of voters.</param>
internal sealed class JoinTolerance(Epoch epoch, Func<ImmutableArray<ReplicaId>, QuorumSystem> quorumsOf)
{
    /// <summary>An explanation suggests at most this many further replicas in a zone.</summary>
    private const int MaxSuggested = 8;

    private readonly string[] _prefixes = ["", .. epoch.Placement?.Rules.Select(static rule => rule.Prefix) ?? []];

    /// <summary>Whether these replicas can be added, and no keys then survive fewer failures.</summary>
    public bool IsKeptBy(IEnumerable<ReplicaId> newcomers)
    {
        try
        {
            return FindLoss(newcomers) is null;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Why these replicas must wait, in one line; null if they would lower nothing.</summary>
    /// <remarks>It is also null if larger zones would not fit the quorums either. The change reports that.</remarks>
    public string? Explain(ReplicaId[] newcomers)
    {
        try
        {
            return FindLoss(newcomers) is { } loss ? Describe(newcomers, $"lower {loss}") : null;
        }
        catch (ArgumentException misfit)
        {
            // With a fixed fn, a zone fits the quorums only from a certain size on.
            return CountMissing(newcomers) > 0 ? Describe(newcomers, $"not fit the quorums ({misfit.Message})") : null;
        }
    }

    private string Describe(ReplicaId[] newcomers, string effect)
    {
        var example = CountMissing(newcomers) is > 0 and var count
            ? $"{count} more in zone {newcomers[0].Zone}"
            : "in another zone";
        return $"{ChangeEnded.Deferred} {string.Join(", ", newcomers.Order())} would {effect}, so "
            + $"{(newcomers.Length == 1 ? "it serves" : "they serve")} without a vote until more replicas join, "
            + $"for example {example}";
    }

    /// <summary>How many more replicas the zone of the first newcomer needs; 0 if no number is enough.</summary>
    private int CountMissing(ReplicaId[] newcomers)
    {
        var unused = Enumerable.Range(1, VoteSet.MaxMembers)
            .Select(node => new ReplicaId(newcomers[0].Zone, (ushort)node)).Except(epoch.Voters).Except(newcomers);
        return Enumerable.Range(1, MaxSuggested).FirstOrDefault(more => IsKeptBy(newcomers.Concat(unused.Take(more))));
    }

    /// <exception cref="ArgumentException">The quorums do not fit these voters.</exception>
    private string? FindLoss(IEnumerable<ReplicaId> newcomers)
    {
        ImmutableArray<ReplicaId> voters = [.. epoch.Voters.Union(newcomers).Order()];
        foreach (var prefix in _prefixes)
        {
            if ((Count(prefix, epoch.Voters), Count(prefix, voters)) is not ({ } before, { } after))
            {
                continue;
            }

            var keys = prefix.Length == 0 ? "" : $" for the prefix \"{prefix}\"";
            if (after.Members < before.Members)
            {
                return $"the number of voters that may fail from {before.Members} to {after.Members}{keys}";
            }

            if (after.Zones < before.Zones)
            {
                return $"the number of zones that may fail from {before.Zones} to {after.Zones}{keys}";
            }
        }

        return null;
    }

    private SurvivedFailures? Count(string prefix, ImmutableArray<ReplicaId> voters) =>
        KeyQuorums.QuorumsOf(prefix, epoch.Placement, voters, quorumsOf).CountSurvivedFailures();
}
