namespace Paxi.Node.Diagnosis;

/// <summary>Compares the access rules of the replicas, based on what each reports about its peers.</summary>
internal static class AccessCheck
{
    /// <summary>Whether the replica is known to have no users.</summary>
    /// <remarks>A replica that reports its links as a voter also reports its access status if it has users.</remarks>
    public static bool IsOpen(ReplicaLine line) =>
        line.Parsed.Access is { } access ? !access.IsOn : line.Heard is not null;

    public static bool HasFailedReload(ReplicaLine line) => line.Parsed.Access is { HasFailedReload: true };

    /// <summary>
    /// Whether two replicas have different rules, or only some have any. Null if no difference is known, but a replica
    /// could not be compared because it does not answer, is cut off or has not started.
    /// </summary>
    public static bool? RulesDiffer(ClusterStatus status)
    {
        var answering = status.Replicas.Where(static line => line.Status is not null).ToList();
        var hasRules = answering.Exists(static line => line.Parsed.Access is not null);
        if (hasRules && answering.Exists(static line => IsOpen(line) || line.Parsed.Access?.Different > 0))
        {
            return true;
        }

        var allVotersAnswer = status.NewestEpoch?.Epoch.Voters.All(id => answering.Exists(line => line.Id == id));

        // Two sets of replicas with equal rules overlap if each is a majority.
        var areEqual = hasRules
            ? answering.TrueForAll(line => 2 * (line.Parsed.Access?.Same + 1) > answering.Count)
            : answering.TrueForAll(line => IsOpen(line) || status.LacksVote(line));
        return allVotersAnswer == true && areEqual ? false : null;
    }
}
