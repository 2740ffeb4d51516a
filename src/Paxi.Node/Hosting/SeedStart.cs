using System.Collections.Immutable;
using System.Net;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Node.Configuration;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Transport.Network;

namespace Paxi.Node.Hosting;

/// <summary>How a server with seed nodes starts.</summary>
internal enum SeedStep
{
    /// <summary>It runs with the settings of its own file. With an empty journal, that bootstraps a cluster.</summary>
    RunFromFile,

    /// <summary>It runs as with <c>--join</c> and <c>--address</c>, and never bootstraps a cluster.</summary>
    Join,

    /// <summary>It bootstraps a cluster unless <see cref="ClusterSearch"/> finds one.</summary>
    Search,
}

/// <summary>Translates <c>akka.cluster.seed-nodes</c> to <c>--join</c> for a server that lists only itself.</summary>
internal static class SeedStart
{
    /// <param name="join">The addresses of <c>--join</c>, which replace the seed nodes; empty for none.</param>
    /// <param name="runFromFile">Runs the replica with the given settings, and returns the exit status.</param>
    /// <inheritdoc cref="NodeHost.RunServerAsync" path="/exception"/>
    public static async Task<int> RunAsync(
        PaxiSettings settings, ImmutableArray<Contact> join, Func<PaxiSettings, Task<int>> runFromFile,
        NodeConsole output, CancellationToken cancellation)
    {
        var seeds = join.IsEmpty ? await SeedList.ReadAsync(settings, Resolve) : new SeedList(IsFirst: false, join);
        if (seeds is null)
        {
            return await runFromFile(settings);
        }

        // Seed nodes that stay in the settings are reported as ignored.
        var followsSeeds = join.IsEmpty && seeds.Mistake is null;
        if (followsSeeds)
        {
            settings = settings with { Akka = AkkaLog.NoSeeds.WithFallback(settings.Akka) };
        }

        var self = settings.Replicas[0];

        // The node reads this file again, and reports any damage then.
        var saved = new ClusterInfoFile(settings, self, static _ => { }).Read();
        var (stored, fitsFile) = HasJoined(settings, saved) ? default : ReadJournal(settings, self);
        var step = Decide(settings, seeds, saved, stored, fitsFile);
        if (step != SeedStep.RunFromFile)
        {
            RequireOwnTls(settings);
        }

        if (step == SeedStep.Search)
        {
            var exists = await new ClusterSearch(settings, seeds.Others, output).RunAsync(cancellation);
            step = exists ? SeedStep.Join : SeedStep.RunFromFile;
        }

        if (step == SeedStep.Join)
        {
            // A copy of a cluster has other seed nodes, and must not contact the original at the saved addresses.
            var peers = join.IsEmpty ? ClusterInfoFile.PeersAfterMove(saved, self) : [];
            var mayBeCopy = peers.Length > 0 && !await seeds.NamesAnyAsync(peers, Resolve);
            var unconfirmed = mayBeCopy ? ClusterInfoFile.MayBeCopy(self.Id, peers[0], settings.Source) : null;
            if (unconfirmed is not null && seeds.Others.IsEmpty)
            {
                throw new ConfigurationException(unconfirmed);
            }

            var source = JoinSource.OfFile(settings.Source, join.IsEmpty ? NodeFile.SeedsKey : "--join");
            var node = new JoiningNode(self, [], MachineSettings.OfFile(settings))
            {
                Source = source,
                WhyWaiting = WhyWaiting(settings, seeds, stored),
                UnconfirmedError = unconfirmed,
            };
            return await node.RunAsync(seeds.Others.IsEmpty ? ContactsIn(saved!) : seeds.Others, output, cancellation);
        }

        if (followsSeeds && !seeds.IsFirst && !await seeds.NamesAnyAsync(saved?.Replicas ?? [], Resolve))
        {
            output.Warning($"{NodeFile.SeedsKey} is ignored, because {self.Id} already has the data of a cluster "
                + $"({stored}). If {seeds.Others[0]} is in another cluster that it should join, stop it and move "
                + $"{NodeStores.DirectoryOf(settings, self)} aside.");
        }

        return await runFromFile(settings);

        Task<IPAddress[]> Resolve(string host) => NameResolver.Shared.ResolveAsync(host, cancellation);
    }

    /// <param name="saved">The description of the cluster beside the journal; null if there is none.</param>
    /// <param name="stored">The epoch in the journal; null if it is empty.</param>
    /// <param name="fitsFile">Whether the journal opens with the settings of the file.</param>
    /// <exception cref="ConfigurationException">The journal is empty, and a seed node is mistyped.</exception>
    public static SeedStep Decide(
        PaxiSettings settings, SeedList seeds, ClusterInfo? saved, Epoch? stored, bool fitsFile = true)
    {
        // Its file lacks the settings that it has inherited.
        if (HasJoined(settings, saved))
        {
            return SeedStep.Join;
        }

        if (stored is not null)
        {
            return MustRejoin(settings, seeds, saved, stored, fitsFile) ? SeedStep.Join : SeedStep.RunFromFile;
        }

        if (seeds.Mistake is { } mistake)
        {
            throw new ConfigurationException(mistake);
        }

        if (!seeds.IsFirst)
        {
            return SeedStep.Join;
        }

        // Without another seed node, the replica itself waits and explains why.
        if (!settings.Section.GetBoolean("bootstrap"))
        {
            return seeds.Others.IsEmpty ? SeedStep.RunFromFile : SeedStep.Join;
        }

        // As in Akka.Cluster, the first seed node bootstraps if it finds no other.
        if (settings.IsNodeFile)
        {
            return SeedStep.Search;
        }

        // A file that lists one voter and names no other node describes a complete cluster.
        if (seeds.Others.IsEmpty)
        {
            return SeedStep.RunFromFile;
        }

        // The other node may have such a file, and bootstrap without asking this one.
        return settings.Overrides.Bootstrap is null ? SeedStep.Join : SeedStep.Search;
    }

    /// <summary>Whether a node with data needs more than its file to run in its cluster.</summary>
    private static bool MustRejoin(
        PaxiSettings settings, SeedList seeds, ClusterInfo? saved, Epoch stored, bool fitsFile)
    {
        var self = settings.Replicas[0];
        if (stored.Members.All(member => member == self.Id))
        {
            return false;
        }

        // Only a node that joins announces its new address.
        if (saved is not null)
        {
            var previous = saved.WithProtocol(self.Remote.Protocol).Find(self.Id)?.Remote;
            return settings.IsNodeFile && !self.Remote.Equals(previous);
        }

        // Without the saved description, only a seed node knows the inherited settings.
        if (!fitsFile)
        {
            return !seeds.Others.IsEmpty;
        }

        // A member's file also lacks the other voters' addresses.
        return settings.IsNodeFile && !seeds.IsFirst;
    }

    private static string WhyWaiting(PaxiSettings settings, SeedList seeds, Epoch? stored)
    {
        if (stored is not null)
        {
            return "This node has data but no usable deployment.json, so it needs the settings of a running voter";
        }

        if (!seeds.IsFirst)
        {
            return $"Only the first seed node bootstraps a cluster, and this node is {settings.Replicas[0].Remote}";
        }

        var cause = settings.Section.GetBoolean("bootstrap") ? "paxi.address and another seed node" : "bootstrap = off";
        return $"With {cause}, this node only joins. If the cluster is new, start it once with --bootstrap on";
    }

    /// <summary>A node file also applies to a directory from <c>--address</c> of a release without the mark.</summary>
    private static bool HasJoined(PaxiSettings settings, ClusterInfo? saved) =>
        saved is not null && (saved.HasJoined || (settings.IsNodeFile && saved.Founder != saved.From));

    /// <summary>A new member's settings are not checked here, because its quorums may need the other voters.</summary>
    private static (Epoch? Stored, bool FitsFile) ReadJournal(PaxiSettings settings, ReplicaAddress self)
    {
        var directory = NodeStores.DirectoryOf(settings, self);
        if (!Directory.Exists(directory))
        {
            return (null, true);
        }

        try
        {
            return (NodeStores.FindEpoch(Deployment.IgnoringGrid(settings), self), true);
        }
        catch (JournalException) when (JournalDirectory.FindIdentity(directory) is { } own && own.Replica == self.Id)
        {
            // It may have been written with inherited settings. Any other fault occurs again.
            using var store = new RocksDbJournalStore(directory, own);
            return (Epoch.StoredIn(store), false);
        }
    }

    private static ImmutableArray<Contact> ContactsIn(ClusterInfo saved) =>
    [
        .. saved.Replicas.OrderBy(replica => replica.Id == saved.From)
            .Select(static replica => new Contact("", replica.Remote.Host, replica.Remote.Port!.Value)),
    ];

    private static void RequireOwnTls(PaxiSettings settings)
    {
        if (settings.Tls is null && ReplicaAddresses.HasAkkasTls(settings.Akka))
        {
            throw new ConfigurationException($"{NodeFile.SeedsKey} does not work with the certificates of "
                + $"{TransportCheck.Section}.ssl; set paxi.tls.certificate, key and authority instead, "
                + $"or list all replicas in paxi.address ({settings.Source})");
        }
    }
}
