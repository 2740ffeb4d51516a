using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Node.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>Opens the journals of the replicas that this process runs: all of them or none.</summary>
internal static class NodeStores
{
    /// <summary>Opens the journals in order. On failure, it closes them and removes directories it created.</summary>
    /// <exception cref="JournalException">A directory is another replica's, in use, damaged or read-only.</exception>
    public static IReadOnlyList<IJournalStore> Open(
        Deployment deployment, IReadOnlyList<ReplicaAddress> replicas, bool joins = false)
    {
        var settings = deployment.Settings;
        var opened = new List<IJournalStore>();
        var createdDirectories = MissingParents(settings.DataDirectory);
        try
        {
            foreach (var replica in replicas)
            {
                var directory = ReplicaHost.DirectoryOf(settings, replica.Id);
                if (!Directory.Exists(directory))
                {
                    createdDirectories.Add(directory);
                }

                opened.Add(ReplicaHost.OpenJournal(settings, deployment.Protocol, replica.Id, joins));
            }

            return opened;
        }
        catch
        {
            opened.ForEach(static store => store.Dispose());
            createdDirectories.Reverse();
            foreach (var directory in createdDirectories.Where(Directory.Exists))
            {
                // These journals were just created and are empty. A directory with any other content is kept.
                var isJournal = directory != settings.DataDirectory && Path.GetDirectoryName(directory) == settings.DataDirectory;
                if (isJournal || !Directory.EnumerateFileSystemEntries(directory).Any())
                {
                    Directory.Delete(directory, recursive: isJournal);
                }
            }

            throw;
        }
    }

    /// <summary>The newest epoch in a replica's journal; null if it has none. Creates no directory.</summary>
    /// <param name="joins">Whether a journal without a vote and without data accepts other fixed settings.</param>
    /// <inheritdoc cref="Open" path="/exception"/>
    public static Epoch? FindEpoch(Deployment deployment, ReplicaAddress replica, bool joins = false) =>
        Read(deployment, replica, joins, Epoch.StoredIn);

    /// <summary>Reads from a replica's journal; the default value if it has none. Creates no directory.</summary>
    /// <inheritdoc cref="Open" path="/exception"/>
    public static T? Read<T>(Deployment deployment, ReplicaAddress replica, bool joins, Func<IJournalStore, T> read)
    {
        var directory = ReplicaHost.DirectoryOf(deployment.Settings, replica.Id);
        if (deployment.Settings.Journal == JournalKind.Memory || !Directory.Exists(directory))
        {
            return default;
        }

        using var store = Open(deployment, [replica], joins)[0];
        return read(store);
    }

    /// <summary>The data directory and those above it that are not there yet, the outermost first.</summary>
    private static List<string> MissingParents(string directory)
    {
        var missing = new List<string>();
        for (var at = directory; at is not null && !Path.Exists(at); at = Path.GetDirectoryName(at))
        {
            missing.Insert(0, at);
        }

        return missing;
    }
}
