using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Akka.Remote's way over TCP, in place of DotNetty's. That one has threads of its own for sockets, so a message wakes three threads on its way from one process to another: the sender's
/// that writes, the receiver's that waits for sockets, and the one that reads. Here whoever has a message writes it, and what waits for sockets does what a message causes
/// (<see cref="Scheduling.ThreadTurn"/>): one wake-up. On the wire both are the same, and a cluster may be mixed.
/// <code>
/// frame := length u32 (little endian), a message of Akka's protocol
/// </code>
/// Chosen by <c>akka.remote.dot-netty.tcp.transport-class</c>, and set up by that section. It has TLS where <c>paxi.tls</c> is set, and enforces
/// <c>paxi.access</c>.
/// </summary>
[SuppressMessage("Reliability", "CA1001", Justification = "Akka calls Shutdown, which closes the listener.")]
public sealed partial class SocketTransport : Transport
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Between two looks at whether the peers' kernels answer.</summary>
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    /// <summary>Between two looks at the files of TLS.</summary>
    private static readonly TimeSpan RereadInterval = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A connection takes a round trip, whatever the peer's process does. For one that is not there by now another is tried
    /// beside it: TCP itself would try again after 1 s, 2 s, 4 s.
    /// </summary>
    private static readonly TimeSpan NextTry = TimeSpan.FromSeconds(1);

    /// <summary>An address that stays silent for this long may be stale, so its name is resolved again.</summary>
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(4);

    /// <summary>Of the family that comes first, where a name has addresses of both (RFC 8305, section 5).</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    private readonly SocketSettings _settings;
    private readonly ILoggingAdapter _log;
    private readonly ConcurrentDictionary<SocketConnection, byte> _connections = new();
    private readonly CancellationTokenSource _shutdown = new();
    private ICancelable? _looking;
    private ICancelable? _rereading;
    private Socket? _listener;
    private Address? _address;
    private volatile bool _isShutDown;

    /// <summary>Made by Akka.</summary>
    /// <exception cref="ConfigurationException">A setting has a value that cannot be.</exception>
    /// <exception cref="Configuration.ConfigurationException">One of <c>paxi.tls</c> or <c>paxi.access</c> has.</exception>
    public SocketTransport(ActorSystem system, Config config)
    {
        (System, Config) = (system, config);
        _settings = new SocketSettings(config);
        _log = Logging.GetLogger(system, this);
        _trust = new Trust(system, config);
        if (_trust.Tls is null && config.GetBoolean("enable-ssl"))
        {
            throw new ConfigurationException(
                "enable-ssl = on needs Akka's own transport: transport-class = \"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"; "
                + "this one has its TLS from paxi.tls");
        }

        if (string.Equals(config.GetString("byte-order"), "big-endian", StringComparison.OrdinalIgnoreCase))
        {
            _log.Warning("byte-order = big-endian is passed over: this transport is little-endian, and understands no peer that is not");
        }

        _access = RemoteAccess.Of(system);
        _access.HasRules = _trust.Rules.IsOn;
        _warnings = new PeerWarnings(_log);
        _clusters = ClusterIds.Of(system);
        if (config.GetString(ClusterIds.NodeKey) is { } cluster)
        {
            _clusters.IsNode = true;
            _clusters.SetOwn(ulong.Parse(cluster, CultureInfo.InvariantCulture));
        }

        Reception = new Reception(system, _trust, _settings.ConnectTimeout, _log);
        _trust.Tls?.Unusable += line => _log.Warning("{0}", line);
        SchemeIdentifier = _trust.Tls is null ? "tcp" : "ssl.tcp";
        MaximumPayloadBytes = _settings.MaxFrameBytes;
    }

    public override bool IsResponsibleFor(Address remote) => true;

    /// <exception cref="SocketException">The address is not this machine's, or in use.</exception>
    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var (place, _) = await _settings.ResolveAsync(_settings.Host, _settings.Port).ConfigureAwait(false);
        var listener = new Socket(place.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            _settings.Apply(listener);
            if (place.Address.Equals(IPAddress.IPv6Any))
            {
                listener.DualMode = true;
            }

            listener.Bind(place);
            listener.Listen(_settings.Backlog);
        }
        catch
        {
            listener.Dispose();
            throw;
        }

        _listener = listener;
        if (OperatingSystem.IsLinux())
        {
            _looking = System.Scheduler.Advanced.ScheduleRepeatedlyCancelable(LookInterval, LookInterval, EndSilent);
        }

        if (_trust.Tls is { } files)
        {
            // Connections last long: who has spoilt a file is told now, not when the next one is made.
            _rereading = System.Scheduler.Advanced.ScheduleRepeatedlyCancelable(
                RereadInterval, RereadInterval, () => ThreadPool.QueueUserWorkItem(static files => files.Current(), files, preferLocal: false));
        }

        _address = new Address(SchemeIdentifier, System.Name, _settings.PublicHost, _settings.PublicPort ?? ((IPEndPoint)listener.LocalEndPoint!).Port);
        var ready = new TaskCompletionSource<IAssociationEventListener>(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = ready.Task.ContinueWith(
            task => AcceptAsync(listener, task.Result), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
        return (_address, ready);
    }

    /// <exception cref="InvalidAssociationException">Nobody answers there.</exception>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        if (remoteAddress.System.StartsWith(ClientConnection.AliasPrefix, StringComparison.Ordinal))
        {
            throw new InvalidAssociationException($"{remoteAddress}: that client has gone");
        }

        using var patience = new CancellationTokenSource(_settings.ConnectTimeout);
        try
        {
            var socket = await DialAsync(
                () => _settings.ResolveAsync(remoteAddress.Host, remoteAddress.Port ?? 0), ResolveInterval,
                patience.Token).ConfigureAwait(false);
            _access.NoteDialled(remoteAddress, fault: null);
            return await GreetAsync(socket, remoteAddress, null, patience.Token).ConfigureAwait(false);
        }
        catch (Exception cause) when (cause is SocketException or OperationCanceledException or ObjectDisposedException)
        {
            var reason = cause is OperationCanceledException ? $"no connection within {_settings.ConnectTimeout}" : cause.Message;
            _access.NoteDialled(remoteAddress, reason);
            throw new InvalidAssociationException($"{remoteAddress}: {reason}", cause);
        }
    }

    /// <summary>What was written is sent as far as the kernel takes it at once; nothing is waited for.</summary>
    public override Task<bool> Shutdown()
    {
        _isShutDown = true;
        _looking?.Cancel();
        _rereading?.Cancel();
        _ = _shutdown.CancelAsync();
        _listener?.Dispose();
        foreach (var connection in _connections.Keys)
        {
            connection.Close(DisassociateInfo.Shutdown);
        }

        return Task.FromResult(true);
    }

    private void EndSilent()
    {
        foreach (var connection in _connections.Keys)
        {
            connection.EndIfSilent();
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

    /// <summary>A port is often published for one family alone. Where neither place answers, the fault is that of the first.</summary>
    /// <param name="other">Tried when <paramref name="place"/> fails or is slow.</param>
    /// <param name="cancellation">Ends the attempt.</param>
    internal async Task<Socket> ConnectAsync(
        IPEndPoint place, IPEndPoint? other, CancellationToken cancellation = default)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var first = InsistAsync(place, patience.Token);
        if (other is not null)
        {
            await Task.WhenAny(first, Task.Delay(HeadStart, patience.Token)).ConfigureAwait(false);
        }

        if (other is null || first.IsCompletedSuccessfully)
        {
            return await first.ConfigureAwait(false);
        }

        var second = InsistAsync(other, patience.Token);
        await Task.WhenAny(first, second).ConfigureAwait(false);
        if (!first.IsCompletedSuccessfully && !second.IsCompletedSuccessfully)
        {
            // A peer that refuses may be back soon: a firewall that swallows the other family must not hold up the next call for long.
            Task rest = first.IsCompleted ? Task.WhenAny(second, Task.Delay(NextTry, patience.Token)) : first;
            await rest.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var (taken, left) = second.IsCompletedSuccessfully && !first.IsCompletedSuccessfully ? (second, first) : (first, second);
        await patience.CancelAsync().ConfigureAwait(false);
        Discard(left);
        return await taken.ConfigureAwait(false);
    }

    private static void Discard(Task<Socket> late) =>
        _ = late.ContinueWith(static task => (task.Exception is null && !task.IsCanceled ? task.Result : null)?.Dispose(), TaskScheduler.Default);

    /// <summary>The first try that succeeds, or fails, ends the others.</summary>
    private async Task<Socket> InsistAsync(IPEndPoint place, CancellationToken cancellation)
    {
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var tries = new List<Task<Socket>>();
        try
        {
            while (true)
            {
                tries.Add(TryAsync(place, patience.Token));
                var first = Task.WhenAny(tries);
                if (await Task.WhenAny(first, Task.Delay(NextTry, patience.Token)).ConfigureAwait(false) == first)
                {
                    var done = await first.ConfigureAwait(false);
                    tries.Remove(done);
                    return await done.ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await patience.CancelAsync().ConfigureAwait(false);
            tries.ForEach(Discard);
        }
    }

    private async Task<Socket> TryAsync(IPEndPoint place, CancellationToken patience)
    {
        var socket = new Socket(place.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            _settings.Apply(socket);
            await socket.ConnectAsync(place, patience).ConfigureAwait(false);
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
            // It may have been added behind the back of who closes them all.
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
                _ = WelcomeAsync(socket, associations);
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
