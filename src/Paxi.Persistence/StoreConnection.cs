using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Event;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Configuration;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;

namespace Paxi.Persistence;

/// <summary>The client that the plugins of an actor system share. They get it once the protocol is checked.</summary>
internal sealed class StoreConnection : IExtension
{
    private readonly ActorSystem _system;
    private readonly PaxiPersistenceOptions _options;
    private readonly PaxiConnectionOptions? _connection;
    private readonly Task<IPaxiClient> _client;
    private volatile bool _isChecked;

    /// <summary>The key of the restore marker; null if the user may read only some persistence IDs.</summary>
    private volatile string? _marker;

    private StoreConnection(ActorSystem system)
    {
        _system = system;
        PluginKeys.Check(system.Settings.Config);
        if (system.Settings.Setup.Get<Settings>() is { HasValue: true } given)
        {
            _options = given.Value.Options;
            PluginSection.RequireNoConflict(system.Settings.Config, _options);
        }
        else
        {
            _options = PluginSection.Read(system.Settings.Config);
        }

        _connection = _options.Client is null ? _options.Connection ?? ConfiguredConnection(system) : null;

        // The caller may be an actor, whose thread must not create another actor system.
        _client = Task.Run(ConnectAsync);
    }

    public RecoveryCriteria Recoveries { get; } = new();

    public string Prefix => _options.Prefix;

    public static StoreConnection Of(ActorSystem system) => system.WithExtension<StoreConnection, Provider>();

    public async ValueTask<EventLog> EventsAsync(string persistenceId, CancellationToken cancellation) =>
        new(await ClientAsync(cancellation).ConfigureAwait(false), Prefix, persistenceId, _marker);

    public async ValueTask<SnapshotSet> SnapshotsAsync(string persistenceId, CancellationToken cancellation) =>
        new(await ClientAsync(cancellation).ConfigureAwait(false), PrefixOf(persistenceId), persistenceId);

    public async ValueTask<TagIndex> TagsAsync(CancellationToken cancellation) =>
        new(await ClientAsync(cancellation).ConfigureAwait(false), Prefix, _marker);

    public async ValueTask<PersistenceIdList> IdsAsync(CancellationToken cancellation) =>
        new(await ClientAsync(cancellation).ConfigureAwait(false), Prefix, _marker);

    /// <summary>An unavailable cluster only causes a warning, since the first embedded replica starts alone.</summary>
    public async Task CheckAtStartupAsync()
    {
        if (_options.Client is null && _connection is null && !ActorRegistry.For(_system).TryGet<PaxiClient>(out _))
        {
            throw new ConfigurationException("WithPaxiPersistence has no connection to Paxi. "
                + "Set ConnectionStrings:paxi, pass a connection string, or also call WithPaxi or WithPaxiClient.");
        }

        try
        {
            var client = await CheckAsync(_options.StartupTimeout, CancellationToken.None).ConfigureAwait(false);

            // This only warns, because a user may have permission for just the persistence IDs that it uses.
            var probe = new Get(PrefixOf("")) { Mode = ReadMode.Any, Timeout = _options.StartupTimeout };
            if (await client.SendAsync(probe).ConfigureAwait(false) is { FailureKind: FailureKind.PermissionDenied })
            {
                throw new IOException($"The user of Paxi.Persistence may not read all of the prefix \"{Prefix}\". "
                    + "Give it read and write for that prefix, or set PaxiPersistenceOptions.Prefix.");
            }
        }
        catch (IOException fault)
        {
            Logging.GetLogger(_system, "Paxi.Persistence").Warning("{0}", fault.Message);
        }
    }

    /// <summary>
    /// Null with <c>WithPaxi</c> or <c>WithPaxiClient</c>, which add Paxi's default settings. A connection string that
    /// is later set for another integration must not move the journal.
    /// </summary>
    private static PaxiConnectionOptions? ConfiguredConnection(ActorSystem system) =>
        !system.Settings.Config.HasPath("paxi.client.dispatcher")
        && DependencyResolver.For(system).Resolver.GetService<IConfiguration>()
            ?.GetConnectionString(PaxiConnectionOptions.ConnectionStringName) is { Length: > 0 } text
            ? new PaxiConnectionOptions { ConnectionString = text }
            : null;

    private string PrefixOf(string persistenceId) => StoredFormat.EntityPrefix(Prefix, persistenceId);

    private Task<IPaxiClient> ClientAsync(CancellationToken cancellation) =>
        _isChecked ? _client : CheckAsync(null, cancellation);

    private async Task<IPaxiClient> CheckAsync(TimeSpan? timeout, CancellationToken cancellation)
    {
        var client = await _client.WaitAsync(cancellation).ConfigureAwait(false);
        var status = new GetStoreStatus { Mode = ReadMode.Any, Timeout = timeout };
        var reply = await client.SendAsync(status, cancellation).ConfigureAwait(false);
        if (reply.Store is StoreRefusal { Fault: StoreFault.NoOrder })
        {
            throw new ConfigurationException("Paxi.Persistence needs a protocol with a total order, "
                + "which this cluster does not have. Use a cluster that runs paxos or raft.");
        }

        if (reply.Outcome != Outcome.Done)
        {
            throw Unavailable(reply);
        }

        var marker = new Get(Prefix + RestoreMarker.Name) { Mode = ReadMode.Any, Timeout = timeout };
        reply = await client.SendAsync(marker, cancellation).ConfigureAwait(false);
        _marker = reply.Outcome == Outcome.Done ? marker.Key
            : reply.FailureKind == FailureKind.PermissionDenied ? null
            : throw Unavailable(reply);
        _isChecked = true;
        return client;

        static IOException Unavailable(Reply reply) => new($"Persistent actors cannot use Paxi yet: {reply.Error}");
    }

    private async Task<IPaxiClient> ConnectAsync()
    {
        if (_connection is null)
        {
            return _options.Client
                ?? new PaxiClient(await ActorRegistry.For(_system).GetAsync<PaxiClient>().ConfigureAwait(false));
        }

        var logging = _system.Settings.Setup.Get<LoggerFactorySetup>();
        var client = _connection.Connect(logging.HasValue ? logging.Value.LoggerFactory : null);
        try
        {
            _system.RegisterOnTermination(client.Dispose);
            return client;
        }
        catch (InvalidOperationException)
        {
            // The actor system has terminated while the client was starting.
            client.Dispose();
            throw;
        }
    }

    public sealed class Settings(PaxiPersistenceOptions options) : Setup
    {
        public PaxiPersistenceOptions Options => options;
    }

    private sealed class Provider : ExtensionIdProvider<StoreConnection>
    {
        public override StoreConnection CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
