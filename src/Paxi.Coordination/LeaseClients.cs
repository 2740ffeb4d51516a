using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.DependencyInjection;
using Akka.Event;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Hosting;
using Paxi.Actors.Remoting;
using Paxi.Actors.Store;

namespace Paxi.Coordination;

/// <summary>
/// Owns the Paxi clients that the leases of one actor system use. Each client has its own actor system, so it keeps
/// working when the host is quarantined, downed or shutting down. The clients are disposed of after the host's actors
/// have stopped, because those may release a lease as they stop.
/// </summary>
internal sealed class LeaseClients : IExtension, IDisposable
{
    private readonly ExtendedActorSystem _system;
    private readonly CancellationTokenSource _terminated = new();
    private readonly Lock _gate = new();
    private readonly Dictionary<string, IPaxiClient> _clients = [];
    private readonly List<PaxiClient> _own = [];
    private readonly List<PaxiLease> _leases = [];

    private LeaseClients(ExtendedActorSystem system)
    {
        _system = system;
        system.RegisterOnTermination(Dispose);
    }

    private bool HasEmbeddedPaxi => _system.Settings.Config.HasPath("paxi.address");

    public static LeaseClients Of(ExtendedActorSystem system) => system.WithExtension<LeaseClients, Provider>();

    /// <exception cref="ConfigurationException">The connection settings are missing or invalid.</exception>
    public IPaxiClient For(LeaseSettings settings)
    {
        var config = settings.LeaseConfig;
        var section = config.HasPath("client") ? ClientSection.Read(config.GetConfig("client"), "PaxiLease") : null;
        var name = section is null ? "" : JsonSerializer.Serialize(section);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_terminated.IsCancellationRequested, _system);
            if (!_clients.TryGetValue(name, out var client))
            {
                var setup = section is not null ? new PaxiLeaseSetup(section) : FindSetup();
                if (setup is null && !HasEmbeddedPaxi)
                {
                    throw new ConfigurationException(
                        $"the lease {settings.LeaseName} has no connection to Paxi: set ConnectionStrings:paxi or "
                        + "PaxiLeaseOption.Connection, or in its section client.connection-string, "
                        + "client.replicas or client.file; or call WithPaxi");
                }

                _clients[name] = client = setup?.Client ?? Connect(setup?.Connection);
                _ = Task.Run(() => ProbeAsync(client, settings.TimeoutSettings.HeartbeatInterval));
            }

            return client;
        }
    }

    public void Add(PaxiLease lease)
    {
        lock (_gate)
        {
            _leases.Add(lease);
        }
    }

    /// <summary>
    /// Blocks for at most one operation timeout, because the process may exit as soon as its actor system terminates.
    /// </summary>
    public void Dispose()
    {
        Task[] closing;
        lock (_gate)
        {
            _terminated.Cancel();
            closing = [.. _leases.Select(static lease => lease.CloseAsync())];
        }

        Task.WaitAll(closing);
        _own.ForEach(static client => client.Dispose());
    }

    /// <summary>The application's setup, or else its client's connection string, or the configured one.</summary>
    private PaxiLeaseSetup? FindSetup()
    {
        var setups = _system.Settings.Setup;
        if (setups.Get<PaxiLeaseSetup>() is { HasValue: true } given)
        {
            return given.Value;
        }

        if (ConnectionSetup.FindGiven(_system) is { } connection)
        {
            return new PaxiLeaseSetup(connection.OptionsFor(_system));
        }

        var configuration = setups.Get<DependencyResolverSetup>().HasValue
            ? DependencyResolver.For(_system).Resolver.GetService<IConfiguration>()
            : null;
        return configuration?.GetConnectionString(PaxiConnectionOptions.ConnectionStringName) is { Length: > 0 } text
            ? new PaxiLeaseSetup(
                new PaxiConnectionOptions { ConnectionString = text, Choice = ClusterChoice.Of(_system, text) })
            : null;
    }

    /// <summary>Uses the addresses, certificates and token of the embedded replica or client.</summary>
    private PaxiClient ConnectToEmbedded(ILoggerFactory? loggers)
    {
        var settings = Actors.Configuration.PaxiSettings.Of(_system);
        var own = settings.Replicas.FirstOrDefault(replica => replica.Remote.Equals(_system.Provider.DefaultAddress));
        var members = MemberOptions.Of(settings) with { Choice = ClusterChoice.Of(_system) };
        return PaxiClient.Connect(settings, own?.Id, LocalHost.TowardsOrAny(settings.Replicas), loggers, members);
    }

    private PaxiClient Connect(PaxiConnectionOptions? options)
    {
        var logging = _system.Settings.Setup.Get<LoggerFactorySetup>();
        var loggers = logging.HasValue ? logging.Value.LoggerFactory : null;
        try
        {
            // Leases are created inside actors. A new thread keeps that actor's context out of the new actor system.
            var client = Task.Factory
                .StartNew(
                    () => options?.Connect(loggers) ?? ConnectToEmbedded(loggers),
                    CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .GetAwaiter().GetResult();
            _own.Add(client);
            return client;
        }
        catch (Actors.Configuration.ConfigurationException fault)
        {
            throw new ConfigurationException($"the client of PaxiLease: {fault.Message}", fault);
        }
    }

    /// <summary>
    /// Probes the store until it can grant leases. The split-brain resolver first uses its lease during a partition.
    /// That is too late to detect a wrong address or protocol, or to enable revisions, which needs all voters.
    /// </summary>
    private async Task ProbeAsync(IPaxiClient client, TimeSpan pause)
    {
        var (log, terminated) = (Logging.GetLogger(_system, typeof(PaxiLease)), _terminated.Token);
        var locks = KeyLockClient.Of(StoreClient.Of(client));
        for (var isFirst = true; !terminated.IsCancellationRequested; isFirst = false)
        {
            var reply = await client.SendAsync(ClientProbes.Leases, terminated).ConfigureAwait(false);
            if (reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
            {
                locks.IsNeeded = true;
                var read = new Conditional([], [ClientProbes.Revisions], []) { Mode = ReadMode.Any };
                reply = await client.SendAsync(read, terminated).ConfigureAwait(false);
            }

            if (reply.Outcome == Outcome.Done)
            {
                locks.IsNeeded ??= false;
                log.Info("Paxi is ready to grant leases");
                return;
            }

            if (isFirst && !terminated.IsCancellationRequested)
            {
                log.Warning("Paxi cannot grant leases now: {0}", reply.Error);
            }

            await Task.Delay(pause, terminated).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private sealed class Provider : ExtensionIdProvider<LeaseClients>
    {
        public override LeaseClients CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
