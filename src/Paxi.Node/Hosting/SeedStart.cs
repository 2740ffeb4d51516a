using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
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
        var seeds = join.IsEmpty
            ? await SeedList.ReadAsync(settings, host => NameResolver.Shared.ResolveAsync(host, cancellation))
            : new SeedList(IsFirst: false, join);
        if (seeds is null)
        {
            return await runFromFile(settings);
        }

        settings = settings with { Akka = AkkaLog.NoSeeds.WithFallback(settings.Akka) };
        var self = settings.Replicas[0];

        // The node reads this file again, and reports any damage then.
        var saved = new ClusterInfoFile(settings, self, static _ => { }).Read();
        var stored = HasJoined(settings, saved) ? null : FindEpoch(settings, self);
        var step = Decide(settings, seeds, saved, stored);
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
            var source = JoinSource.OfFile(settings.Source, join.IsEmpty ? NodeFile.SeedsKey : "--join");
            var node = new JoiningNode(self, [], MachineSettings.OfFile(settings)) { Source = source };
            return await node.RunAsync(seeds.Others.IsEmpty ? ContactsIn(saved!) : seeds.Others, output, cancellation);
        }

        if (join.IsEmpty && !seeds.IsFirst)
        {
            output.Warning($"{NodeFile.SeedsKey} is ignored, because {self.Id} already has the data of a cluster "
                + $"({stored}). If {seeds.Others[0]} is in another cluster that it should join, stop it and move "
                + $"{NodeStores.DirectoryOf(settings, self)} aside.");
        }

        return await runFromFile(settings);
    }

    /// <param name="saved">The description of the cluster beside the journal; null if there is none.</param>
    /// <param name="stored">The epoch in the journal; null if it is empty.</param>
    public static SeedStep Decide(PaxiSettings settings, SeedList seeds, ClusterInfo? saved, Epoch? stored)
    {
        // Its file lacks the settings that it has inherited.
        if (HasJoined(settings, saved))
        {
            return SeedStep.Join;
        }

        if (stored is not null)
        {
            // Without the saved description, only a seed node knows the settings and the other voters' addresses.
            var lacksPeers = settings.IsNodeFile && saved is null && stored.Members.Length > 1;
            return lacksPeers && !seeds.IsFirst ? SeedStep.Join : SeedStep.RunFromFile;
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

        // A file that lists one voter and names no other node describes a complete cluster.
        return seeds.Others.IsEmpty && !settings.IsNodeFile ? SeedStep.RunFromFile : SeedStep.Search;
    }

    /// <summary>A node file also applies to a directory from <c>--address</c> of a release without the mark.</summary>
    private static bool HasJoined(PaxiSettings settings, ClusterInfo? saved) =>
        saved is not null && (saved.HasJoined || (settings.IsNodeFile && saved.Founder != saved.From));

    /// <summary>A new member's settings are not checked here, because its quorums may need the other voters.</summary>
    private static Epoch? FindEpoch(PaxiSettings settings, ReplicaAddress self) =>
        Directory.Exists(NodeStores.DirectoryOf(settings, self))
            ? NodeStores.FindEpoch(Deployment.IgnoringGrid(settings), self)
            : null;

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
