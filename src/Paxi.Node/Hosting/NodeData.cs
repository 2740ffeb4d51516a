using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>
/// Reads the journal's state and the saved cluster description from a server's data directory, before the server knows
/// which settings it inherits from its cluster.
/// </summary>
internal static class NodeData
{
    /// <summary>Creates no directory, and checks no quorums, because those depend on the voters.</summary>
    /// <exception cref="JournalException">The directory is another replica's, in use or damaged.</exception>
    public static ReplicaData Read(PaxiSettings settings, Action<string> warn)
    {
        var self = settings.Replicas[0];
        var directory = ReplicaHost.DirectoryOf(settings, self.Id);

        // Opening an empty directory would claim it for the file's protocol, although the node may inherit another.
        if (settings.Journal == JournalKind.Memory || JournalDirectory.IsUnclaimed(directory))
        {
            return ReplicaData.None;
        }

        var saved = new ClusterInfoFile(settings, self, warn).Read();
        var journalIdentity = JournalDirectory.FindIdentity(directory);
        if (saved is not null && journalIdentity?.Replica == self.Id)
        {
            return ReadAs(journalIdentity);
        }

        try
        {
            var protocol = Deployment.ProtocolOf(settings);
            return ReadAs(AgreedSettings.Of(protocol, settings.Section).Identity(self.Id, protocol.Name));
        }
        catch (JournalException) when (journalIdentity?.Replica == self.Id)
        {
            // It may have been written with inherited settings. Any other fault occurs again.
            return ReadAs(journalIdentity) with { FitsSettings = false };
        }

        ReplicaData ReadAs(JournalIdentity identity)
        {
            using var store = new RocksDbJournalStore(directory, identity);
            var (state, stored) = StartFacts.Read(store, self.Id);
            return new ReplicaData(state, stored, saved);
        }
    }
}
