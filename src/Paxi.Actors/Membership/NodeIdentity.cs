using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Membership;

/// <summary>Keeps a node out of the Akka.Cluster of other Paxi clusters.</summary>
public static class NodeIdentity
{
    /// <summary>
    /// The configuration for an actor system that hosts the replica of this journal and no application. Its transport
    /// knows the cluster ID from the start, because Akka.Cluster contacts the seed nodes before the replica runs.
    /// </summary>
    /// <param name="journal">Open, and not in use by a replica. If it is damaged, the replica reports that.</param>
    public static Config Of(IJournalStore journal)
    {
        ArgumentNullException.ThrowIfNull(journal);
        return ConfigurationFactory.ParseString(
            FormattableString.Invariant($"{TransportCheck.Section}.{ClusterIds.NodeKey} = {ClusterOf(journal)}"));
    }

    private static ulong ClusterOf(IJournalStore journal)
    {
        try
        {
            return EpochJournal.Find(journal)?.Identity?.Id ?? 0;
        }
        catch (JournalException)
        {
            return 0;
        }
    }
}
