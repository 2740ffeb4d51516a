using Paxi.Actors.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>Updates the saved description of a cluster with the answer of another node.</summary>
internal static class SavedCluster
{
    /// <summary>
    /// Combines the settings of the answer with the members of the later epoch. An answer that may be from an old
    /// machine contributes only addresses. Returns null unless the answer is known to be from the same cluster.
    /// </summary>
    public static ClusterInfo? Merge(ClusterInfo kept, ClusterInfo answer)
    {
        if (answer.Epoch is null || (kept.Deployment != 0 && kept.Deployment != answer.Deployment))
        {
            return null;
        }

        kept = kept.WithProtocol(answer.Find(answer.From)!.Remote.Protocol);
        var (later, earlier) = IsAnswerNewer(answer, kept) ? (answer, kept) : (kept, answer);

        // A replica with an earlier epoch may have been replaced.
        var sender = answer.Epoch.Number < kept.Epoch!.Number ? [] : new[] { answer.Find(answer.From)! };
        var merged = IsFromCurrentVoter(kept, answer) ? answer with { Epoch = later.Epoch } : kept;
        return merged with
        {
            Replicas = [.. sender.Concat(later.Replicas).Concat(earlier.Replicas).DistinctBy(static one => one.Id)],
        };
    }

    /// <summary>
    /// The machine of a removed, replaced or moved voter may still answer at <c>--join</c>. Nobody updates its
    /// settings, so they could undo a later change, and the other voters would then ignore this node.
    /// </summary>
    public static bool IsFromCurrentVoter(ClusterInfo kept, ClusterInfo answer)
    {
        if (IsAnswerNewer(answer, kept))
        {
            return answer.HasVote(answer.From);
        }

        var address = answer.Find(answer.From)!.Remote;
        return kept.HasVote(answer.From)
            && address.Equals(kept.Find(answer.From)?.Remote.WithProtocol(address.Protocol));
    }

    /// <summary>A node that has dropped its saved addresses knows less than a peer in the same epoch.</summary>
    private static bool IsAnswerNewer(ClusterInfo answer, ClusterInfo kept) => answer.Epoch!.Number > kept.Epoch!.Number
        || (answer.Epoch.Number == kept.Epoch.Number && kept.Replicas.Length == 1);
}
