namespace Paxi.Node.Hosting;

/// <summary>The Akka.Cluster as one node sees it. A node is named by its address and the number of its incarnation.</summary>
/// <param name="Heard">The members that it reaches, with itself; none while it is in no cluster.</param>
/// <param name="Silent">The other members.</param>
/// <param name="Removed">Those that it has seen removed.</param>
internal sealed record ClusterPicture(string Self, string[] Heard, string[] Silent, string[] Removed)
{
    public IEnumerable<string> HeardAddresses => Heard.Select(static node => node.Split('#')[0]);

    /// <summary>Null for a text that is none.</summary>
    public static ClusterPicture? Parse(string text) => text.Split('\n') is [var self, var heard, var silent, var removed]
        ? new ClusterPicture(self, Names(heard), Names(silent), Names(removed))
        : null;

    public string ToText() => $"{Self}\n{string.Join(' ', Heard)}\n{string.Join(' ', Silent)}\n{string.Join(' ', Removed)}";

    /// <summary>
    /// Whether this node has to join anew, to be in one cluster with the other. Of two nodes at most one does: who was removed,
    /// or else, where they are in two clusters, the one in the smaller.
    /// </summary>
    public bool YieldsTo(ClusterPicture other)
    {
        if (Heard.Length == 0 || other.Heard.Length == 0)
        {
            return false;
        }

        var (wasRemoved, hasRemoved) = (other.Removed.Contains(Self), Removed.Contains(other.Self));
        if (wasRemoved != hasRemoved)
        {
            return wasRemoved;
        }

        // One direction suffices: a cluster may list a node that never got its welcome and has formed another one.
        var isApart = !KnowsAny(other.Heard) || !other.KnowsAny(Heard);
        return isApart && (Heard.Length != other.Heard.Length
            ? Heard.Length < other.Heard.Length
            : string.CompareOrdinal(Heard.Min(StringComparer.Ordinal), other.Heard.Min(StringComparer.Ordinal)) > 0);
    }

    /// <summary>
    /// Omits the members that do not list this node and cannot learn of it, for example because the one that admitted
    /// it stopped before its next gossip. Akka ignores the gossip of an unlisted node, so it cannot announce itself.
    /// </summary>
    /// <param name="answers">Recent pictures of other nodes.</param>
    /// <returns>Null if there are no such members.</returns>
    public ClusterPicture? WithoutUnawareMembers(IEnumerable<ClusterPicture> answers)
    {
        var members = answers.Where(other => other.Heard.Length > 0 && KnowsAny([other.Self])).ToList();
        var unaware = members.FindAll(other => !other.KnowsAny([Self]));

        // Without gossip, only the answers show which members run.
        string[] aware = [Self, .. members.Except(unaware).Select(static other => other.Self)];
        string[] silent = [.. Heard.Concat(Silent).Except([Self, .. members.Select(static other => other.Self)])];
        var mayLearn = unaware.Exists(other => other.KnowsAny(aware) || other.Heard.Intersect(silent).Any());
        return unaware.Count == 0 || mayLearn ? null : this with { Heard = aware, Silent = silent };
    }

    private bool KnowsAny(string[] nodes) => Heard.Concat(Silent).Intersect(nodes).Any();

    private static string[] Names(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
