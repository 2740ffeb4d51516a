using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.DependencyInjection;
using Akka.Event;
using Microsoft.Extensions.Hosting;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Membership;
using Paxi.Actors.Remoting;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Plans the start of a replica that is embedded in an application. It runs <see cref="StartPlanner"/> with the
/// options, the seed nodes and the logger of that application.
/// </summary>
internal sealed class EmbeddedStart(ExtendedActorSystem system, EmbeddedActors actors)
{
    private volatile string? _lastLine;
    private LogLevel _lastLevel;

    /// <summary>Whether the application gave no address at all, so that only the seed nodes name a cluster.</summary>
    private bool _isUnlisted;

    /// <summary>What a replica that has not started is waiting for; null if nothing is known.</summary>
    public string? WhyWaiting => _lastLine;

    public StartLog Log => new(line => Report(LogLevel.InfoLevel, line), line => Report(LogLevel.WarningLevel, line));

    private Address OwnAddress => system.Provider.DefaultAddress;

    private ImmutableArray<Address> Seeds =>
        system.HasExtension<Cluster>() ? [.. Cluster.Get(system).Settings.SeedNodes.Distinct()] : [];

    public void AbandonStart() => _lastLine = null;

    /// <summary>Adds the replica to <c>paxi.address</c> with this system's address, if that setting is empty.</summary>
    /// <exception cref="ConfigurationException">
    /// There are no seed nodes either, or other replicas could not use that address.
    /// </exception>
    public void ListSelf(ReplicaId self)
    {
        var config = system.Settings.Config;
        if (NodeFile.ListsReplicas(config))
        {
            return;
        }

        var source = $"configuration of the actor system {system.Name}";
        if (Seeds.IsEmpty)
        {
            // A misspelled key may be the reason why no replica is listed.
            SettingsCheck.CheckSection(HoconFile.Of(source, config));
            throw new ConfigurationException(
                $"paxi.address is empty, and there are no seed nodes through which replica {self} could find its "
                + "cluster; use Akka.Cluster with akka.cluster.seed-nodes (SeedNodes in WithClustering), "
                + $"or list every replica in paxi.address (Addresses in WithPaxi) ({source})");
        }

        var tcp = config.GetConfig(TransportCheck.Section);
        var port = Math.Max(tcp.GetInt("port"), tcp.GetInt("public-port"));
        NodeFile.RequireReachable(OwnAddress.Host, port, source);
        system.Settings.InjectTopLevelFallback(new PaxiClientOptions { Addresses = [new(self, OwnAddress)] }.ToHocon());
        _isUnlisted = true;
    }

    /// <summary>Whether the seed nodes may lead the replica to a cluster.</summary>
    public bool FollowsSeeds(PaxiSettings settings)
    {
        if (_isUnlisted)
        {
            return true;
        }

        if (settings.Replicas is not [var self] || Seeds.IsEmpty)
        {
            return false;
        }

        // The only seed node finds other initial voters among the members of Akka.Cluster.
        var listed = StartSettings.ListedVoters(settings.Section);
        return listed.IsEmpty ? !Seeds.Remove(OwnAddress).IsEmpty : !listed.SequenceEqual([self.Id]);
    }

    /// <summary>Blocks while a replica without data waits for the seed nodes.</summary>
    /// <param name="journal">Opened only if the seed nodes apply.</param>
    /// <exception cref="ConfigurationException">The replica cannot join the cluster that it has found.</exception>
    /// <exception cref="OperationCanceledException">The application or its actor system is stopping.</exception>
    public StartPlan Plan(PaxiOptions options, PaxiSettings settings, Lazy<IJournalStore> journal)
    {
        var self = settings.Find(options.Self);
        var request = new StartRequest(settings, options.Protocol, self, StartTerms.OfApplication)
        {
            IsJoinRequested = options.Joins,
            HasDirectory = options.Store is null,
        };
        if (FollowsSeeds(settings))
        {
            var saved = request.HasDirectory ? new ClusterInfoFile(settings, self, static _ => { }).Read() : null;
            var (state, stored) = StartFacts.Read(journal.Value, self.Id);
            var namesPeer = ClusterInfoFile.PeersAfterMove(saved, self).Any(Seeds.Contains);
            request = request with
            {
                Seeds = new SeedNodes(Seeds, Seeds.Contains(OwnAddress) ? [OwnAddress] : []),
                ListsItself = !_isUnlisted,
                Data = new ReplicaData(state, stored, saved),
                Known = ClusterInfoFile.ForRestart(saved, self, namesPeer),
            };
        }

        var others = request.Seeds?.Others ?? [];
        var search = new SeedSearch(system, others, actors);
        var plan = RunPlanner(new StartPlanner(request, search, Log));

        // Members without a replica log each question as a dead letter, so they are asked only if addresses change.
        var lacksAddresses = request.HasMoved || plan.Voters.Any(voter => request.Data.Saved!.Find(voter) is null);
        var searches = plan.Decision.Step == StartStep.Restart && lacksAddresses;
        return plan with
        {
            Seeds = others,
            HasSeedNodes = !Seeds.IsEmpty,
            Search = searches ? search.FindMembers : null,
        };
    }

    private StartPlan RunPlanner(StartPlanner planner)
    {
        var lifetime = system.Settings.Setup.Get<DependencyResolverSetup>().HasValue
            ? DependencyResolver.For(system).Resolver.GetService<IHostApplicationLifetime>()
            : null;

        // A restart may leave a question running, so the source lasts as long as the actor system. Terminate awaits
        // only the callback that was registered last, which must be the one that closes the journal.
        var stopping = CancellationTokenSource.CreateLinkedTokenSource(lifetime?.ApplicationStopping ?? default);
        _ = system.WhenTerminated.ContinueWith(_ => stopping.Cancel(), TaskScheduler.Default);
        var planning = Task.Run(() => planner.PlanAsync(stopping.Token));
        Task.WaitAny(planning, system.WhenTerminated);
        return planning.GetAwaiter().GetResult();
    }

    /// <summary>Logs the line only if it has changed, because a search repeats it in every round.</summary>
    private void Report(LogLevel level, string line)
    {
        line = char.IsDigit(line[0]) ? $"Replica {line}" : $"Paxi: {line}";
        if (line != _lastLine || level != _lastLevel)
        {
            (_lastLine, _lastLevel) = (line, level);
            Logging.GetLogger(system, typeof(PaxiExtension)).Log(level, null, line);
        }
    }
}
