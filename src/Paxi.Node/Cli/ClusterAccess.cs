using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Configuration;
using Paxi.Node.Diagnosis;
using Paxi.Node.Embedded;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>A subcommand's connection to a cluster, for commands and for the administration of replicas.</summary>
internal interface IClusterAccess : IAsyncDisposable
{
    PaxiSettings Settings { get; }

    AdminClient Admin { get; }

    /// <summary>Whether the only address in the settings is a forwarded Akka.Remote port, without REST.</summary>
    bool IsForwarded { get; }

    /// <summary>The channel to the replicas without a REST port; null if there is none.</summary>
    AdminChannel? Channel { get; }

    /// <summary>The replica that sent the configuration; null if that came from a file.</summary>
    ReplicaId? Nearest { get; }

    /// <summary>Adds the voters that have joined or moved to <see cref="Settings"/>.</summary>
    Task FollowVotersAsync(CancellationToken cancellation);

    /// <summary>Returns the settings that the client's cluster runs with. It asks only over Akka.Remote.</summary>
    /// <exception cref="PaxiFailedException">No replica has reported them.</exception>
    Task<PaxiSettings> DiscoverAsync(IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation);

    /// <summary>Sends a command. A failed or unknown outcome is returned in the reply, and is not thrown.</summary>
    /// <param name="first">The replica to try first; null for the nearest, or else the first one listed.</param>
    Task<Reply> SendAsync(Command command, ReplicaId? first, CancellationToken cancellation);

    /// <summary>Returns a client for a subcommand that sends many commands. This object disposes of it.</summary>
    /// <exception cref="PaxiFailedException">Nobody listens at the addresses of the cluster.</exception>
    Task<IPaxiClient> ConnectAsync(ReplicaId? first, CancellationToken cancellation);

    /// <summary>Creates an <see cref="Admin"/> with one timeout for the lookup, connection and answer.</summary>
    AdminClient CreateAdmin(TimeSpan timeout);

    /// <summary>Creates a client for REST answers that are too long for <see cref="Admin"/>.</summary>
    HttpClient CreateHttpClient();
}

/// <summary>Opens connections on first use and keeps them, so a REST request starts no actor system.</summary>
/// <param name="nearest">The replica to try first by default; null for the first replica listed.</param>
/// <param name="route">The route for administration that one replica accepts only from its own machine.</param>
internal sealed class ClusterAccess(PaxiSettings settings, ReplicaId? nearest = null, LoopbackRoute? route = null)
    : IClusterAccess
{
    /// <summary>The clients, keyed by the replica that each tries first.</summary>
    private readonly Dictionary<ReplicaId, PaxiClient> _clients = [];

    private AdminChannel _channel = CreateChannel(settings, route);
    private AdminClient? _admin;

    public PaxiSettings Settings { get; private set; } = SystemConfiguration.Check(settings);

    public ReplicaId? Nearest => nearest;

    public bool IsForwarded { get; init; }

    /// <inheritdoc cref="Subcommand.AdministersStore"/>
    public bool AdministersStore { get; init; }

    public AdminChannel? Channel => IsForwarded ? null : _channel;

    public AdminClient Admin => _admin ??= IsForwarded
        ? throw NoRest()
        : new AdminClient(new ReplicaApi(CreateHttpClient()) { ResolvesFirst = true }, Channel);

    /// <summary>Reads a configuration file, whose replicas may be in actor systems of any name.</summary>
    public static ClusterAccess Load(string? config, SettingsOverrides credentials) =>
        new(SettingsLoader.Load(config, credentials, anySystem: true));

    public AdminClient CreateAdmin(TimeSpan timeout) => IsForwarded
        ? throw NoRest()
        : new AdminClient(
            new ReplicaApi(RestClient.Create(new SocketsHttpHandler(), Settings.Access, Settings.Tls), timeout),
            Channel);

    public HttpClient CreateHttpClient() => RestClient.Create(
        new SocketsHttpHandler(), Settings.Access, Settings.Tls, connectTimeout: ReplicaApi.CallTimeout);

    public async Task FollowVotersAsync(CancellationToken cancellation)
    {
        if (IsForwarded)
        {
            return;
        }

        ClusterStatus status;
        try
        {
            status = await JoinedVoters.IncludeAsync(
                await ClusterStatus.ReadAsync(Settings, Admin, cancellation), Admin, cancellation);
        }
        catch (DeniedException)
        {
            // The command itself may need another permission than the status.
            return;
        }

        if (status.Replicas.Select(static line => line.Replica).ToImmutableArray() is var current
            && !current.SequenceEqual(Settings.Replicas))
        {
            // The channel sends the token only to the addresses with which it was created.
            Admin.Dispose();
            await _channel.DisposeAsync();
            Settings = Settings with { Replicas = current };
            (_admin, _channel) = (null, CreateChannel(Settings, route));
        }
    }

    public async Task<PaxiSettings> DiscoverAsync(IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation)
    {
        var areFromCluster = IsForwarded || nearest is not null;
        if (areFromCluster)
        {
            return Settings;
        }

        var limit = timeout > AdminChannel.DefaultTimeout ? timeout : null;
        var info = await ClusterDiscovery.FirstAsync(
            Settings.Replicas.Select(replica => _channel.DescribeAsync(replica, limit, cancellation)),
            (client as PaxiClient)?.ClusterId);
        return info.ForClient($"replica {info.From}", MachineSettings.Of(Settings));
    }

    public async Task<Reply> SendAsync(Command command, ReplicaId? first, CancellationToken cancellation)
    {
        try
        {
            return await (await ConnectAsync(first, cancellation)).SendAsync(command, cancellation);
        }
        catch (PaxiFailedException nobody)
        {
            return nobody.Reply;
        }
    }

    public async Task<IPaxiClient> ConnectAsync(ReplicaId? first, CancellationToken cancellation)
    {
        var id = first ?? nearest ?? Settings.Ids[0];
        if (!_clients.TryGetValue(id, out var client))
        {
            // Later commands skip this check, so that they wait for a cluster that is restarting.
            if (await Listeners.FindNobodyAsync(Settings, id, cancellation) is { } nobody)
            {
                throw new PaxiFailedException(Replies.Failed(nobody));
            }

            var members = IsForwarded
                ? new MemberOptions { HasContactPoints = true, LearnsMembers = false }
                : MemberOptions.Of(Settings) with { Route = AdministersStore ? route : null };
            var quiet = Settings with { Akka = AkkaLog.Off.WithFallback(Settings.Akka) };
            client = PaxiClient.Connect(quiet, id, host: null, loggers: null, members);
            _clients.Add(id, client);
        }

        return client;
    }

    public async ValueTask DisposeAsync()
    {
        _admin?.Dispose();
        await _channel.DisposeAsync();
        foreach (var client in _clients.Values)
        {
            await client.DisposeAsync();
        }
    }

    private static AdminChannel CreateChannel(PaxiSettings settings, LoopbackRoute? route) =>
        new(settings) { Loopback = route is null ? null : AdminChannel.Over(route, settings) };

    private ConfigurationException NoRest() => new(
        $"this command must reach each replica, so it cannot use {Settings.Source}; "
        + "run it on the cluster's network");
}
