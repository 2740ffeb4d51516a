using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Membership;

/// <summary>Keeps a node out of the Akka.Cluster of other Paxi clusters.</summary>
internal static class NodeIdentity
{
    /// <summary>
    /// The configuration for an actor system that hosts the replica of this journal and no application. Its transport
    /// knows the cluster ID from the start, because Akka.Cluster contacts the seed nodes before the replica runs.
    /// </summary>
    /// <param name="journal">Open, and not in use by a replica. If it is damaged, the replica reports that.</param>
    /// <param name="joins">The ID of the cluster that the node joins, or 0. Used only if the journal is empty.</param>
    public static Config Of(IJournalStore journal, ulong joins = 0)
    {
        ArgumentNullException.ThrowIfNull(journal);
        var cluster = ClusterOf(journal) ?? joins;
        return ConfigurationFactory.ParseString(
            FormattableString.Invariant($"{TransportCheck.Section}.{ClusterIds.NodeKey} = {cluster}"));
    }

    /// <summary>The cluster ID that a connected replica has reported in its handshake; 0 if it reported none.</summary>
    /// <param name="system">An actor system that has just received an answer from the replica.</param>
    /// <param name="replica">The address of the replica's actor system.</param>
    public static ulong ReportedBy(ActorSystem system, Address replica) =>
        ClusterIds.Find(system)?.ReportedBy(replica) ?? 0;

    private static ulong? ClusterOf(IJournalStore journal)
    {
        try
        {
            return EpochJournal.Find(journal) is { } epoch ? epoch.Identity?.Id ?? 0 : null;
        }
        catch (JournalException)
        {
            return null;
        }
    }
}
