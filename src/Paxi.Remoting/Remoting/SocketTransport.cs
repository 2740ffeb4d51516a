using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A TCP transport for Akka.Remote that replaces DotNetty. With DotNetty a message wakes three threads: the sender's
/// writer, and the receiver's poller and reader. Here the sending thread writes the message itself, and the polling
/// thread runs the resulting work inline (<see cref="InlineExecution"/>), so a message wakes one thread. The
/// wire format is the same, so a cluster may mix both transports.
/// <code>
/// frame := length u32 (little endian), a message of Akka's protocol
/// </code>
/// It is selected by <c>akka.remote.dot-netty.tcp.transport-class</c> and configured by that section. It uses TLS if
/// <c>paxi.tls</c> is set, and enforces <c>paxi.access</c>.
/// </summary>
/// <remarks>
/// This class only sets up connections, and SocketTransport.Peers.cs authenticates them. A
/// <see cref="SocketConnection"/> then sends and receives the frames.
/// </remarks>
[SuppressMessage("Reliability", "CA1001", Justification = "Akka calls Shutdown, which closes the listener.")]
public sealed partial class SocketTransport : Transport
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    /// <summary>How often the connections are checked for missing TCP acknowledgements.</summary>
    private static readonly TimeSpan SilenceCheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>How often the TLS files and the access rules are read again.</summary>
    private static readonly TimeSpan RereadInterval = TimeSpan.FromSeconds(5);

    /// <summary>An address that stays silent for this long may be stale, so its name is resolved again.</summary>
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(4);

    private readonly SocketSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly ConcurrentDictionary<SocketConnection, byte> _connections = new();
    private readonly CancellationTokenSource _shutdown = new();
    private ICancelable? _silenceChecks;
    private ICancelable? _rereading;
    private ListeningSockets? _listeners;
    private Address? _address;
    private volatile bool _isShutDown;

    /// <summary>Called by Akka.</summary>
    /// <exception cref="ConfigurationException">A setting of the transport is invalid.</exception>
    /// <exception cref="Configuration.ConfigurationException">
    /// A setting of <c>paxi.tls</c> or <c>paxi.access</c> is invalid.
    /// </exception>
    public SocketTransport(ActorSystem system, Config config)
    {
        (System, Config) = (system, config);
        _settings = new SocketSettings(config);
        Dialer = new SocketDialer(_settings);
        _log = Logging.GetLogger(system, this);
        _trust = new TrustPolicy(system, config);
        if (_trust.Tls is null && config.GetBoolean("enable-ssl"))
        {
            throw new ConfigurationException(
                "enable-ssl = on needs Akka's own transport: "
                + "transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"; "
                + "for Paxi's transport, set paxi.tls instead");
        }

        foreach (var setting in DotNettySettings.Ignored(system, config))
        {
            _log.Warning(
                "{0} is ignored, because it configures DotNetty, and this actor system uses Paxi's transport. "
                + "Remove it, or select DotNetty (docs/guides/embedded.md)", setting);
        }

        _access = RemoteAccess.Of(system);
        _access.Control = _trust.Access;
        _warnings = new PeerWarnings(_log);
        _trustedClients = new TrustedClients(_log);
        _secondProcesses = new SecondProcessCheck(system, _settings, IdentifyAsync, _warnings, _shutdown.Token);
        _handoffs = new ReadHandoffs(system);
        _clusters = ClusterIds.Of(system);
        _routes = ContactRoutes.Of(system);
        _routes.ProbeAsync = HandshakeAsync;
        if (config.GetString(ClusterIds.NodeKey) is { } cluster)
        {
            _clusters.IsNode = true;
            _clusters.SetOwn(ulong.Parse(cluster, CultureInfo.InvariantCulture));
        }

        InboundAuthenticator = new InboundAuthenticator(system, _trust, _settings.ConnectTimeout, _log);
        _trust.Tls?.Unusable += line => _log.Warning("{0}", line);
        SchemeIdentifier = _trust.Tls is null ? "tcp" : "ssl.tcp";
        MaximumPayloadBytes = _settings.MaxFrameBytes;
    }

    internal SocketDialer Dialer { get; }

    public override bool IsResponsibleFor(Address remote) => true;

    /// <exception cref="SocketException">The address is not this machine's, or in use.</exception>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (endpoint, _) = await _settings.ResolveAsync(_settings.Host, _settings.Port).ConfigureAwait(false);
        var ready = new TaskCompletionSource<IAssociationEventListener>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        _listeners = new ListeningSockets(_settings, endpoint, _warnings, listener => _ = ready.Task.ContinueWith(
            task => AcceptAsync(listener, task.Result), CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default));
        RetryGates.Watch(System);
        _silenceChecks = System.Scheduler.Advanced.ScheduleRepeatedlyCancelable(
            SilenceCheckInterval, SilenceCheckInterval, CloseDeadConnections);

        _trust.Access.Changed += _clusters.Refresh;
        _trust.Access.Replicas.Changed += _clusters.Refresh;
        if (_trust.Tls is not null || _trust.Access.IsOn)
        {
            // Connections are long-lived, so a broken file is reported now instead of at the next connection.
            _rereading = System.Scheduler.Advanced.ScheduleRepeatedlyCancelable(
                RereadInterval,
                RereadInterval,
                () => ThreadPool.QueueUserWorkItem(_ => Reread()));
        }

        var port = _settings.PublicPort ?? _listeners.First.Port;
        _address = new Address(SchemeIdentifier, System.Name, _settings.PublicHost, port);
        return (_address, ready);
    }

    /// <exception cref="InvalidAssociationException">The peer cannot be reached, or is refused.</exception>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        // Akka knows an inbound client by an alias, which names its connection and cannot be dialled.
        if (remoteAddress.System.StartsWith(AliasedConnection.AliasPrefix, StringComparison.Ordinal))
        {
            throw new InvalidAssociationException($"{remoteAddress}: that client has disconnected");
        }

        // A peer that is not a replica counts against the limit of clients, with one socket for each parallel attempt.
        var clients = InboundAuthenticator.Clients;
        var reservation = _trust.MayHostReplica(remoteAddress)
            ? null
            : clients.TryTake(sockets: (int)(ResolveInterval / SocketDialer.RetryInterval))
                ?? throw new InvalidAssociationException($"{remoteAddress}: {clients.Refusal}");
        using var timeout = new CancellationTokenSource(_settings.ConnectTimeout);

        // Akka may give up this attempt for an inbound connection, and still complete the handshake on it.
        var handoffs = _handoffs.Track(remoteAddress, isInbound: false);
        var route = _routes.To(remoteAddress);
        AssociationHandle? connection = null;
        try
        {
            var socket = await Dialer.DialAsync(() => ResolveAsync(route), ResolveInterval, timeout.Token)
                .ConfigureAwait(false);
            _access.NoteDialled(route, fault: null);
            var localPort = ((IPEndPoint)socket.LocalEndPoint!).Port;
            connection = await AuthenticateOutboundAsync(
                socket, remoteAddress, route, null, handoffs, reservation, timeout.Token).ConfigureAwait(false);
            return IsChannel(remoteAddress)
                ? new ChannelConnection(connection, localPort, System.EventStream, _routes)
                : connection;
        }
        catch (Exception cause) when (cause is SocketException or OperationCanceledException or ObjectDisposedException)
        {
            var reason = cause is OperationCanceledException
                ? $"no connection within {_settings.ConnectTimeout}"
                : cause.Message;
            _access.NoteDialled(route, reason);
            throw new InvalidAssociationException($"{remoteAddress}: {reason}", cause);
        }
        finally
        {
            if (connection is null)
            {
                handoffs.Dispose();
                reservation?.Dispose();
            }
        }
    }

    /// <summary>
    /// Sends as much of the pending output as the kernel accepts at once, and does not wait for the rest.
    /// </summary>
    public override Task<bool> Shutdown()
    {
        _isShutDown = true;
        _silenceChecks?.Cancel();
        _rereading?.Cancel();
        _trust.Access.Changed -= _clusters.Refresh;
        _trust.Access.Replicas.Changed -= _clusters.Refresh;
        _ = _shutdown.CancelAsync();
        _listeners?.Dispose();
        foreach (var connection in _connections.Keys)
        {
            connection.Close(DisassociateInfo.Shutdown);
        }

        return Task.FromResult(true);
    }

    private async Task<(IPEndPoint Preferred, IPEndPoint? Other)> ResolveAsync(Address peer)
    {
        var found = await _settings.ResolveAsync(peer.Host, peer.Port ?? 0).ConfigureAwait(false);
        if (_clusters.HostsReplica && _trust.MayHostReplica(peer))
        {
            _listeners?.OnDialling(found.Preferred, mayListen: _clusters.IsNode);
        }

        return found;
    }

    private bool IsChannel(Address address) => _access.IsClientAlone && ContactChannel.IsOne(address);

    private void Reread()
    {
        // This call reloads the TLS files, and reports those that are unusable.
        _trust.Tls?.Current();
        if (_clusters.HostsReplica)
        {
            // A voter may have moved to the address of a peer that is refused.
            _clusters.Refresh();
            _trust.Access.Poll();
        }
    }

    private void CloseDeadConnections()
    {
        foreach (var connection in _connections.Keys)
        {
            connection.EndIfStalled();
            if (OperatingSystem.IsLinux())
            {
                connection.EndIfSilent();
            }
        }
    }

    private SocketConnection Keep(SocketConnection connection)
    {
        _connections.TryAdd(connection, 0);
        if (connection.Cluster is { } gate)
        {
            _clusters.Add(gate);
        }

        if (_isShutDown)
        {
            // The connection may have been added after Shutdown closed the others.
            connection.Close(DisassociateInfo.Shutdown);
        }

        return connection;
    }

    private async Task AcceptAsync(Socket listener, IAssociationEventListener associations)
    {
        while (!_isShutDown)
        {
            try
            {
                var socket = await listener.AcceptAsync().ConfigureAwait(false);
                _ = AcceptPeerAsync(socket, associations);
            }
            catch (SocketException) when (_isShutDown)
            {
                return;
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (SocketException fault)
            {
                // No descriptor is free, or the peer is gone already. The listener stays.
                _log.Warning("cannot accept a connection: {0}", fault.Message);
                await Task.Delay(AcceptPause).ConfigureAwait(false);
            }
        }
    }
}
