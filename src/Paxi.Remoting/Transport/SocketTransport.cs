using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Paxi.Remoting.Scheduling;
using Paxi.Remoting.Transport.Admission;
using Paxi.Remoting.Transport.AkkaWorkarounds;
using Paxi.Remoting.Transport.Connections;
using Paxi.Remoting.Transport.Network;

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
[SuppressMessage("Reliability", "CA1001", Justification = "Akka calls Shutdown, which closes the listener.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class SocketTransport : Transport
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    /// <summary>How often the connections are checked for missing TCP acknowledgements.</summary>
    private static readonly TimeSpan SilenceCheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>How often the TLS files and the access rules are read again.</summary>
    private static readonly TimeSpan RereadInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// If a connection attempt has not succeeded after this long, another is started in parallel. TCP itself would back
    /// off for 1 s, 2 s and 4 s.
    /// </summary>
    private static readonly TimeSpan NextTry = TimeSpan.FromSeconds(1);

    /// <summary>An address that stays silent for this long may be stale, so its name is resolved again.</summary>
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(4);

    /// <summary>
    /// The head start of the preferred address family, if a name has addresses of both (RFC 8305, section 5).
    /// </summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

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
        _log = Logging.GetLogger(system, this);
        _trust = new TrustPolicy(system, config);
        if (_trust.Tls is null && config.GetBoolean("enable-ssl"))
        {
            throw new ConfigurationException(
                "enable-ssl = on needs Akka's own transport: "
                + "transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"; "
                + "for Paxi's transport, set paxi.tls instead");
        }

        if (string.Equals(config.GetString("byte-order"), "big-endian", StringComparison.OrdinalIgnoreCase))
        {
            _log.Warning(
                "byte-order = big-endian is ignored: "
                + "this transport is little-endian and cannot talk to a big-endian peer");
        }

        _access = RemoteAccess.Of(system);
        _access.Control = _trust.Access;
        _warnings = new PeerWarnings(_log);
        _trustedClients = new TrustedClients(_log);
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

    public override bool IsResponsibleFor(Address remote) => true;

    /// <exception cref="SocketException">The address is not this machine's, or in use.</exception>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (place, _) = await _settings.ResolveAsync(_settings.Host, _settings.Port).ConfigureAwait(false);
        var ready = new TaskCompletionSource<IAssociationEventListener>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        _listeners = new ListeningSockets(_settings, place, _warnings, listener => _ = ready.Task.ContinueWith(
            task => AcceptAsync(listener, task.Result), CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default));
        RetryGates.Watch(System);
        _silenceChecks = System.Scheduler.Advanced.ScheduleRepeatedlyCancelable(
            SilenceCheckInterval, SilenceCheckInterval, EndSilent);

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
        if (remoteAddress.System.StartsWith(AliasedConnection.AliasPrefix, StringComparison.Ordinal))
        {
            throw new InvalidAssociationException($"{remoteAddress}: that client has disconnected");
        }

        // Akka dials an application that has no alias, and a silent address takes several sockets at once.
        var clients = InboundAuthenticator.Clients;
        var slot = _trust.MayHostReplica(remoteAddress)
            ? null
            : clients.TryTake(sockets: (int)(ResolveInterval / NextTry))
                ?? throw new InvalidAssociationException($"{remoteAddress}: {clients.Refusal}");
        using var timeout = new CancellationTokenSource(_settings.ConnectTimeout);

        // Akka may give up this attempt for an inbound connection, and still complete the handshake on it.
        var handoffs = _handoffs.Track(remoteAddress, isInbound: false);
        var route = _routes.To(remoteAddress);
        AssociationHandle? connection = null;
        try
        {
            var socket = await DialAsync(() => ResolveAsync(route), ResolveInterval, timeout.Token)
                .ConfigureAwait(false);
            _access.NoteDialled(route, fault: null);
            return connection = await AuthenticateOutboundAsync(
                socket, remoteAddress, route, null, handoffs, slot, timeout.Token).ConfigureAwait(false);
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
                slot?.Dispose();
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

    private async Task<(IPEndPoint Place, IPEndPoint? Other)> ResolveAsync(Address peer)
    {
        var found = await _settings.ResolveAsync(peer.Host, peer.Port ?? 0).ConfigureAwait(false);
        if (_clusters.HostsReplica && _trust.MayHostReplica(peer))
        {
            _listeners?.OnDialling(found.Place, mayListen: _clusters.IsNode);
        }

        return found;
    }

    private void Reread()
    {
        _trust.Tls?.Current();
        if (_clusters.HostsReplica)
        {
            // A voter may have moved to the address of a peer that is refused.
            _clusters.Refresh();
            _trust.Access.Poll();
        }
    }

    private void EndSilent()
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

    /// <summary>Connects to what a name resolves to, and resolves it again after each silent interval.</summary>
    internal async Task<Socket> DialAsync(
        Func<Task<(IPEndPoint Place, IPEndPoint? Other)>> resolve, TimeSpan interval, CancellationToken cancellation)
    {
        while (true)
        {
            var (place, other) = await resolve().WaitAsync(cancellation).ConfigureAwait(false);
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            attempt.CancelAfter(interval);
            try
            {
                return await ConnectAsync(place, other, attempt.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // Only this attempt has timed out.
            }
        }
    }

    /// <summary>
    /// Connects to either address family, because a port is often published for only one. If both fail, the first one's
    /// error is thrown.
    /// </summary>
    /// <param name="other">Tried when <paramref name="place"/> fails or is slow.</param>
    /// <param name="cancellation">Ends the attempt.</param>
    internal async Task<Socket> ConnectAsync(
        IPEndPoint place, IPEndPoint? other, CancellationToken cancellation = default)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var first = ConnectWithRetriesAsync(place, timeout.Token);
        if (other is not null)
        {
            await Task.WhenAny(first, Task.Delay(HeadStart, timeout.Token)).ConfigureAwait(false);
        }

        if (other is null || first.IsCompletedSuccessfully)
        {
            return await first.ConfigureAwait(false);
        }

        var second = ConnectWithRetriesAsync(other, timeout.Token);
        await Task.WhenAny(first, second).ConfigureAwait(false);
        if (!first.IsCompletedSuccessfully && !second.IsCompletedSuccessfully)
        {
            // A peer that refuses may be back soon, so a firewall that drops the other family's packets must not delay
            // the next attempt for long.
            Task rest = first.IsCompleted ? Task.WhenAny(second, Task.Delay(NextTry, timeout.Token)) : first;
            await rest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var (taken, left) = second.IsCompletedSuccessfully && !first.IsCompletedSuccessfully
            ? (second, first)
            : (first, second);
        await timeout.CancelAsync().ConfigureAwait(false);
        Discard(left);
        return await taken.ConfigureAwait(false);
    }

    private static void Discard(Task<Socket> late) =>
        _ = late.ContinueWith(
            static task => (task.Exception is null && !task.IsCanceled ? task.Result : null)?.Dispose(),
            TaskScheduler.Default);

    /// <summary>Starts overlapping attempts. The first one that succeeds or fails cancels the others.</summary>
    private async Task<Socket> ConnectWithRetriesAsync(IPEndPoint place, CancellationToken cancellation)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var tries = new List<Task<Socket>>();
        try
        {
            while (true)
            {
                tries.Add(TryAsync(place, timeout.Token));
                var first = Task.WhenAny(tries);
                if (await Task.WhenAny(first, Task.Delay(NextTry, timeout.Token)).ConfigureAwait(false) == first)
                {
                    var done = await first.ConfigureAwait(false);
                    tries.Remove(done);
                    return await done.ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await timeout.CancelAsync().ConfigureAwait(false);
            tries.ForEach(Discard);
        }
    }

    private async Task<Socket> TryAsync(IPEndPoint place, CancellationToken timeout)
    {
        var socket = new Socket(place.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            _settings.Apply(socket);
            await socket.ConnectAsync(place, timeout).ConfigureAwait(false);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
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
