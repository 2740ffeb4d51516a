using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.DependencyInjection;
using Akka.Event;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;
using Paxi.Remoting.Transport.ActorPaths;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Translates the seed nodes of an application to <see cref="PaxiOptions.Joins"/> and the voters' addresses, for a
/// replica whose settings list no other replica.
/// </summary>
internal sealed class EmbeddedSeeds(ExtendedActorSystem system, EmbeddedActors actors)
{
    private readonly Lazy<StartMarker> _marker = new(() => new(actors, system.Provider.DefaultAddress));
    private volatile SeedSearch? _search;

    /// <summary>Whether the application gave no address at all, so that only the seed nodes name a cluster.</summary>
    private bool _isUnlisted;

    /// <summary>What a replica that has not started is waiting for; null if nothing is known.</summary>
    public string? WhyWaiting => _search?.Progress;

    private ILoggingAdapter Log => Logging.GetLogger(system, this);

    private Address Own => system.Provider.DefaultAddress;

    private ImmutableArray<Address> Seeds =>
        system.HasExtension<Cluster>() ? [.. Cluster.Get(system).Settings.SeedNodes.Distinct()] : [];

    /// <summary>Why a replica cannot join the cluster; null if it can.</summary>
    private static string? FindConflict(ClusterInfo cluster, ReplicaId self, IProtocol protocol)
    {
        var seed = cluster.Find(cluster.From)!.Remote;
        var algorithm = cluster.Settings.GetValueOrDefault("algorithm") ?? Reference.Section().GetString("algorithm");
        if (cluster.From == self)
        {
            return Taken(self, seed);
        }

        if (algorithm != protocol.Name)
        {
            return $"the replica at {seed} runs {algorithm}, not {protocol.Name}; use the same PaxiOptions.Protocol";
        }

        return protocol.ChangesMembers || cluster.HasVote(self)
            ? null
            : $"{algorithm} cannot change its members; list all replicas in PaxiOptions.Addresses on every node";
    }

    private static string Taken(ReplicaId self, Address holder) =>
        $"the ID {self} is taken by the replica at {holder}; give each node its own PaxiOptions.Self, "
        + "or stop that replica to replace it";

    /// <summary>Makes replicas that ask this seed node wait for its start. Call it as early as possible.</summary>
    public void BeginStart(PaxiOptions options)
    {
        // The first seed node must not wait for a replica that is waiting for it.
        var mayOnlyJoin = options.Joins || (_isUnlisted && !Seeds[0].Equals(Own));
        if (!Seeds.IsEmpty && !mayOnlyJoin)
        {
            _marker.Value.Set();
        }
    }

    public void AbandonStart()
    {
        _marker.Value.Clear();
        _search = null;
    }

    /// <summary>Lists the replica at this system's address, if there are seed nodes and no replica is listed.</summary>
    /// <exception cref="ConfigurationException">Other replicas could not use that address.</exception>
    public void ListSelf(ReplicaId self)
    {
        var config = system.Settings.Config;
        if (NodeFile.ListsReplicas(config) || Seeds.IsEmpty)
        {
            return;
        }

        var tcp = config.GetConfig(TransportCheck.Section);
        var port = Math.Max(tcp.GetInt("port"), tcp.GetInt("public-port"));
        NodeFile.RequireReachable(Own.Host, port, $"configuration of the actor system {system.Name}");
        system.Settings.InjectTopLevelFallback(new PaxiClientOptions { Addresses = [new(self, Own)] }.ToHocon());
        _isUnlisted = true;
    }

    /// <summary>Whether the seed nodes may lead the replica to a cluster.</summary>
    public bool Apply(PaxiSettings settings) =>
        _isUnlisted || (settings.Replicas.Length == 1 && !Seeds.Remove(Own).IsEmpty);

    /// <summary>Blocks while a replica without data waits for the seed nodes.</summary>
    /// <param name="journal">Opened only if the seed nodes apply.</param>
    /// <exception cref="ConfigurationException">The replica can neither join a cluster nor bootstrap one.</exception>
    /// <exception cref="OperationCanceledException">The application or its actor system is stopping.</exception>
    public EmbeddedStart Plan(PaxiOptions options, PaxiSettings settings, Lazy<IJournalStore> journal)
    {
        if (!Apply(settings))
        {
            return new EmbeddedStart(options.Joins);
        }

        var others = Seeds.Remove(Own);
        var search = _search = new SeedSearch(system, options.Self, others, _marker.Value);
        var hasData = HasData(journal.Value, out var stored);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(HostStopping());
        var cancellation = stopping.Token;
        var planning = Task.Run(() => (hasData, _isUnlisted) switch
        {
            (true, _) => RestartAsync(options, settings, stored, search, cancellation),
            (_, true) => StartUnlistedAsync(options, settings, search, cancellation),
            _ => StartListedAsync(options, search, cancellation),
        });
        Task.WaitAny(planning, system.WhenTerminated);
        stopping.Cancel();
        return planning.GetAwaiter().GetResult() with { Contacts = others };
    }

    /// <param name="stored">Null if the journal is empty or damaged.</param>
    private static bool HasData(IJournalStore journal, out Epoch? stored)
    {
        stored = null;
        try
        {
            stored = EpochJournal.Find(journal);
            return stored is not null;
        }
        catch (JournalException)
        {
            // The replica reads the same record, and reports the damage.
            return true;
        }
    }

    /// <summary>A restart never waits for a cluster, because the others may need this replica's vote.</summary>
    private async Task<EmbeddedStart> RestartAsync(
        PaxiOptions options, PaxiSettings settings, Epoch? stored, SeedSearch search, CancellationToken cancellation)
    {
        _marker.Value.Set();
        var saved = options.Store is null
            ? new ClusterInfoFile(settings, settings.Replicas[0], static _ => { }).Read()?.WithProtocol(Own.Protocol)
            : null;
        if (!_isUnlisted && saved is not { HasJoined: true })
        {
            // This start does not depend on the seed nodes, so they are asked only for the warning.
            _ = FindOwnClusterAsync(options.Self, stored, search, HostStopping())
                .ContinueWith(static asked => asked.Exception, TaskScheduler.Default);
            return new EmbeddedStart(options.Joins);
        }

        if (Own.Equals(saved?.Find(options.Self)?.Remote))
        {
            return new EmbeddedStart(Joins: true, saved);
        }

        // The directory may have been moved or copied, and a copy must not take over from a running original.
        var known = await FindOwnClusterAsync(options.Self, stored, search, cancellation).ConfigureAwait(false);
        var peers = ClusterInfoFile.PeersAfterMove(saved, settings.Replicas[0]);
        if (known is null && peers.Length > 0 && !peers.Any(peer => Seeds.Contains(peer.Remote)))
        {
            throw new ConfigurationException(ClusterInfoFile.MayBeCopy(options.Self, peers[0], settings.Source));
        }

        known ??= saved;
        if (known is not null
            && await FindHolderAsync(known, options.Self, search, cancellation).ConfigureAwait(false) is { } holder)
        {
            throw new ConfigurationException($"{Taken(options.Self, holder)} ({settings.Source})");
        }

        // Only a replica that joins announces a move, which must not depend on whether a seed node has answered.
        var hasPeers = stored?.Members.Any(member => member != options.Self) == true;
        return new EmbeddedStart(options.Joins || hasPeers || known is not null, known);
    }

    /// <summary>Null unless a seed node is in the journal's cluster. Another cluster causes a warning.</summary>
    private async Task<ClusterInfo?> FindOwnClusterAsync(
        ReplicaId self, Epoch? stored, SeedSearch search, CancellationToken cancellation)
    {
        var found = SeedAnswer.Newest(await search.AskSeedsAsync(cancellation).ConfigureAwait(false));
        if (stored is null || found is null)
        {
            return null;
        }

        if (found.Deployment == (stored.Identity?.Id ?? 0))
        {
            return found;
        }

        Log.Warning(
            "Replica {0} has the data of another cluster than replica {1} at its seed node, so they are separate "
            + "stores. To discard this one and join that cluster, stop this replica and move its data directory aside.",
            self, found.From);
        return null;
    }

    private async Task<EmbeddedStart> StartUnlistedAsync(
        PaxiOptions options, PaxiSettings settings, SeedSearch search, CancellationToken cancellation)
    {
        var mayBootstrap = Seeds[0].Equals(Own) && !options.Joins && settings.Section.GetBoolean("bootstrap");
        if (!mayBootstrap)
        {
            _marker.Value.Clear();
        }

        var directory = options.Store is null ? settings.DataDirectory : "PaxiOptions.Store";
        var found = mayBootstrap
            ? await search.FindExistingAsync(directory, cancellation).ConfigureAwait(false)
            : await search.WaitAsync(cancellation).ConfigureAwait(false);
        if (found is null)
        {
            return new EmbeddedStart(Joins: false);
        }

        _marker.Value.Set();
        return await FindConflictAsync(found, options, search, cancellation).ConfigureAwait(false) is { } conflict
            ? throw new ConfigurationException($"{conflict} ({settings.Source})")
            : new EmbeddedStart(Joins: true, found);
    }

    /// <summary>A replica that lists itself may be the application's only one, so it needs no seed node.</summary>
    private async Task<EmbeddedStart> StartListedAsync(
        PaxiOptions options, SeedSearch search, CancellationToken cancellation)
    {
        var answers = await search.WaitWhileStartingAsync(cancellation).ConfigureAwait(false);
        var found = SeedAnswer.Newest(answers);
        var obstacle = found is null
            ? string.Join<SeedAnswer>("; ", answers)
            : await FindConflictAsync(found, options, search, cancellation).ConfigureAwait(false);
        if (obstacle is null)
        {
            return new EmbeddedStart(Joins: true, found);
        }

        if (options.Joins)
        {
            return new EmbeddedStart(Joins: true);
        }

        // Even a seed node without a replica may be about to start one.
        Log.Warning(
            "Replica {0} lists only itself, and starts as a cluster of its own: {1}. If a seed node will have a "
            + "replica that it should join, stop it, move its data directory aside, and leave out "
            + "PaxiOptions.Addresses.", options.Self, obstacle);
        return new EmbeddedStart(Joins: false);
    }

    /// <summary>Also asks the holder of this ID, because joining would replace it.</summary>
    private async Task<string?> FindConflictAsync(
        ClusterInfo cluster, PaxiOptions options, SeedSearch search, CancellationToken cancellation) =>
        await FindHolderAsync(cluster, options.Self, search, cancellation).ConfigureAwait(false) is { } holder
            ? Taken(options.Self, holder)
            : FindConflict(cluster, options.Self, options.Protocol);

    /// <summary>The other address at which the cluster's replica with this ID answers; null if there is none.</summary>
    private async Task<Address?> FindHolderAsync(
        ClusterInfo cluster, ReplicaId self, SeedSearch search, CancellationToken cancellation)
    {
        var address = cluster.Find(self)?.Remote;
        if (address is null || address.Equals(Own))
        {
            return null;
        }

        // The address may have been reassigned.
        var there = (await search.AskAsync(address, cancellation).ConfigureAwait(false)).Cluster;
        return there?.From == self && there.Deployment == cluster.Deployment ? address : null;
    }

    private CancellationToken HostStopping()
    {
        var lifetime = system.Settings.Setup.Get<DependencyResolverSetup>().HasValue
            ? DependencyResolver.For(system).Resolver.GetService<IHostApplicationLifetime>()
            : null;
        return lifetime?.ApplicationStopping ?? CancellationToken.None;
    }
}
