using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.DependencyInjection;
using Akka.Event;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Translates the seed nodes of an application to <see cref="PaxiOptions.Joins"/> and the voters' addresses, for a
/// replica whose settings list no other replica.
/// </summary>
internal sealed class EmbeddedSeeds(ExtendedActorSystem system)
{
    /// <summary>Whether the application gave no address at all, so that only the seed nodes name a cluster.</summary>
    private bool _isUnlisted;

    private Address Own => system.Provider.DefaultAddress;

    private ImmutableArray<Address> Seeds =>
        system.HasExtension<Cluster>() ? [.. Cluster.Get(system).Settings.SeedNodes.Distinct()] : [];

    /// <summary>Why a replica cannot join the cluster; null if it can.</summary>
    public static string? FindConflict(ClusterInfo cluster, ReplicaId self, IProtocol protocol)
    {
        var seed = cluster.Find(cluster.From)!.Remote;
        var algorithm = cluster.Settings.GetValueOrDefault("algorithm") ?? Reference.Section().GetString("algorithm");
        if (cluster.From == self)
        {
            return $"the ID {self} is taken by the replica at {seed}; give each node its own PaxiOptions.Self";
        }

        if (algorithm != protocol.Name)
        {
            return $"the replica at {seed} runs {algorithm}, not {protocol.Name}; use the same PaxiOptions.Protocol";
        }

        return protocol.ChangesMembers || cluster.HasVote(self)
            ? null
            : $"{algorithm} cannot change its members; list all replicas in PaxiOptions.Addresses on every node";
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

    /// <summary>Blocks while a replica without addresses and without data waits for the seed nodes.</summary>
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
        var search = new SeedSearch(system, options.Self, others);
        var hasData = HasData(journal.Value);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(HostStopping());
        var cancellation = stopping.Token;
        var planning = Task.Run(() => (hasData, _isUnlisted) switch
        {
            (true, _) => RestartAsync(options, settings, EpochJournal.ClusterIdIn(journal.Value), search, cancellation),
            (_, true) => StartUnlistedAsync(options, settings, search, cancellation),
            _ => StartListedAsync(options, search, cancellation),
        });
        Task.WaitAny(planning, system.WhenTerminated);
        stopping.Cancel();
        return planning.GetAwaiter().GetResult() with { Contacts = others };
    }

    private static bool HasData(IJournalStore journal)
    {
        try
        {
            return EpochJournal.Find(journal) is not null;
        }
        catch (JournalException)
        {
            // The replica reads the same record, and reports the damage.
            return true;
        }
    }

    /// <summary>A restart never waits for a cluster, because the others may need this replica's vote.</summary>
    private async Task<EmbeddedStart> RestartAsync(
        PaxiOptions options, PaxiSettings settings, ulong cluster, SeedSearch search, CancellationToken cancellation)
    {
        var saved = options.Store is null
            ? new ClusterInfoFile(settings, settings.Replicas[0], static _ => { }).ReadUnlessCopied(joins: false)
            : null;
        if (!_isUnlisted && saved is not { HasJoined: true })
        {
            return new EmbeddedStart(options.Joins);
        }

        var found = saved ?? SeedAnswer.Newest(await search.AskSeedsAsync(cancellation).ConfigureAwait(false));
        if (found is not null && found.Deployment != cluster)
        {
            Warn($"Replica {options.Self} has the data of another cluster than replica {found.From} at its seed node. "
                + "To join that cluster, stop this replica and move its data directory aside.");
            return new EmbeddedStart(options.Joins);
        }

        return new EmbeddedStart(options.Joins || found is not null, found);
    }

    private async Task<EmbeddedStart> StartUnlistedAsync(
        PaxiOptions options, PaxiSettings settings, SeedSearch search, CancellationToken cancellation)
    {
        var mayBootstrap = Seeds[0].Equals(Own) && !options.Joins && settings.Section.GetBoolean("bootstrap");
        var found = mayBootstrap
            ? await search.FindExistingAsync(cancellation).ConfigureAwait(false)
            : await search.WaitAsync(cancellation).ConfigureAwait(false);
        if (found is null)
        {
            return new EmbeddedStart(Joins: false);
        }

        return await FindConflictAsync(found, options, cancellation).ConfigureAwait(false) is { } conflict
            ? throw new ConfigurationException($"{conflict} ({settings.Source})")
            : new EmbeddedStart(Joins: true, found);
    }

    /// <summary>A replica that lists itself may be the application's only one, so it does not wait.</summary>
    private async Task<EmbeddedStart> StartListedAsync(
        PaxiOptions options, SeedSearch search, CancellationToken cancellation)
    {
        var answers = await search.AskSeedsAsync(cancellation).ConfigureAwait(false);
        var found = SeedAnswer.Newest(answers);
        var obstacle = found is null
            ? $"{string.Join<SeedAnswer>("; ", answers)}; to wait for a cluster, leave out PaxiOptions.Addresses"
            : await FindConflictAsync(found, options, cancellation).ConfigureAwait(false);
        if (obstacle is null)
        {
            return new EmbeddedStart(Joins: true, found);
        }

        if (!options.Joins)
        {
            Warn($"Replica {options.Self} lists only itself, and starts as a cluster of its own: {obstacle}.");
        }

        return new EmbeddedStart(options.Joins);
    }

    /// <summary>Also asks the holder of this ID, because joining would replace it.</summary>
    private async Task<string?> FindConflictAsync(
        ClusterInfo cluster, PaxiOptions options, CancellationToken cancellation)
    {
        ImmutableArray<Address> holder = cluster.Find(options.Self) is { } known ? [known.Remote] : [];
        var answers = await new SeedSearch(system, options.Self, holder.Remove(Own)).AskSeedsAsync(cancellation)
            .ConfigureAwait(false);
        var rival = SeedAnswer.Newest(answers);
        return FindConflict(rival?.Deployment == cluster.Deployment ? rival : cluster, options.Self, options.Protocol);
    }

    private CancellationToken HostStopping()
    {
        var lifetime = system.Settings.Setup.Get<DependencyResolverSetup>().HasValue
            ? DependencyResolver.For(system).Resolver.GetService<IHostApplicationLifetime>()
            : null;
        return lifetime?.ApplicationStopping ?? CancellationToken.None;
    }

    private void Warn(string line) => Logging.GetLogger(system, this).Warning("{0}", line);
}
