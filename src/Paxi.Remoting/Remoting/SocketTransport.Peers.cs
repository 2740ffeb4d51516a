using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Replicas;
using Paxi.Actors.Scheduling;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <content>Turns a socket into a connection with an authenticated peer whose permissions are enforced.</content>
public sealed partial class SocketTransport
{
    /// <summary>
    /// The limit of connections without credentials, if the rules give anonymous callers a permission.
    /// </summary>
    private const int MaxAnonymous = 1024;

    private const int MaxAnonymousPerAddress = 256;

    private const string NeedsCertificate = "closed the connection immediately, and probably needs a client "
        + "certificate (paxi.tls.certificate): a replica accepts a token alone only if it has users, and is neither "
        + "on DotNetty nor of an older release";

    private readonly TrustPolicy _trust;
    private readonly RemoteAccess _access;
    private readonly ClusterIds _clusters;
    private readonly ContactRoutes _routes;
    private readonly PeerWarnings _warnings;
    private readonly TrustedClients _trustedClients;
    private readonly SecondProcessCheck _secondProcesses;
    private readonly ReadHandoffs _handoffs;
    private readonly ConnectionLimit _anonymous = new(MaxAnonymous, MaxAnonymousPerAddress);
    private readonly ConcurrentDictionary<SocketConnection, IDisposable> _admissions = new();
    private long _aliases;

    internal InboundAuthenticator InboundAuthenticator { get; }

    private bool HasOnlyToken => _trust.Tls is { HasCertificate: false };

    /// <summary>
    /// Why the system's last outbound connection was rejected by either side, for example because of a certificate,
    /// token, permission, name or port. The text starts with the peer's <c>HOST:PORT</c>. It is null if no reason is
    /// known. Use it to explain a timeout.
    /// </summary>
    public static string? FindObstacle(ActorSystem system) => RemoteAccess.Find(system)?.Rejection?.Message;

    private async Task AcceptPeerAsync(Socket socket, IAssociationEventListener associations)
    {
        AdmittedPeer? admitted = null;
        try
        {
            _settings.Apply(socket);
            admitted = await InboundAuthenticator.AdmitAsync(socket, _address!, _shutdown.Token).ConfigureAwait(false);
            if (admitted is null)
            {
                return;
            }

            var claim = await _secondProcesses.CheckAsync(admitted).ConfigureAwait(false);
            if (claim == AddressClaim.Refuted)
            {
                await _secondProcesses.RefuseAsync(socket, admitted).ConfigureAwait(false);
                return;
            }

            var handle = Open(socket, IsRemoteClient(admitted)
                ? admitted with { Caller = OpenAccess.RemoteCaller }
                : admitted);
            associations.Notify(new InboundAssociation(handle));
            if (claim == AddressClaim.Unconfirmed && handle is SocketConnection connection)
            {
                await _secondProcesses.RecheckAsync(connection, admitted).ConfigureAwait(false);
            }
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException or IOException)
        {
            socket.Dispose();
            admitted?.Slot?.Dispose();
        }
    }

    /// <summary>Whether <see cref="OpenAccess"/> limits a peer to the keys.</summary>
    private bool IsRemoteClient(AdmittedPeer admitted)
    {
        // Without users, another actor system cannot be told from a replica.
        if (_trust.Rules.IsOn || !_trust.IsOwnClient(admitted.Handshake))
        {
            return false;
        }

        if (LocalMachine.Has(admitted.Host, _address!.Host))
        {
            return false;
        }

        // A client follows the leader, so a command on the machine of another replica arrives here too.
        var source = admitted.From.Address.MapToIPv6();
        return IPAddress.IsLoopback(admitted.From.Address) || !_connections.Keys.Any(
            other => other.Cluster is { IsTrusted: true } gate && gate.PeerIp.MapToIPv6().Equals(source));
    }

    private AssociationHandle Open(Socket socket, AdmittedPeer admitted)
    {
        var peer = admitted.From.Address.ToString();
        var remote = new Address(SchemeIdentifier, System.Name, SocketSettings.Bracketed(peer), admitted.From.Port);
        ConnectionLimit.Slot? place = null;
        var isFiltered = admitted.HasOnlyToken || _trust.IsCaller(admitted.Caller, admitted.Handshake);
        var hasAlias = isFiltered || (_trust.OnlyRepliesTo(admitted.Handshake.Origin)
            && !_trustedClients.NeedsOwnAddress(admitted.Handshake));
        var user = _trust.Rules.IsOn ? admitted.Caller.Name : null;
        var connection = new SocketConnection(socket, _settings.MaxFrameBytes, _address!, remote, Closed, System, _log)
        {
            Tls = admitted.Tls,
            ReadAhead = admitted.Frame,
            Received = admitted.Slot is not null && InboundAuthenticator.ClientRequests is { } requests
                ? new(requests, user)
                : null,
            Unsent = hasAlias && InboundAuthenticator.ClientReplies is { } replies ? new(replies, user) : null,
            Cluster = new ClusterGate(System, admitted.Handshake.Origin, isDialled: false, ProbeAsync, _warnings)
            {
                IsTrusted = !hasAlias,
                PeerIp = admitted.From.Address,
                AccessCheck = CheckOf(admitted.Handshake.Origin),
            },
            Handoffs = hasAlias ? null : _handoffs.Track(admitted.Handshake.Origin, isInbound: true),
        };
        if (_trust.Rules.IsOn && admitted.Tls is null && admitted.Caller.Name == Caller.AnonymousName)
        {
            place = _anonymous.Take(admitted.From.Address, () =>
            {
                _access.Refused.Report(peer, "too many connections without a token", "limit");
                connection.Close(DisassociateInfo.Shutdown);
            });
        }

        Keep(connection);
        _routes.WasDialled = true;
        var credential = Credential.Of(admitted.Handshake.Cookie, admitted.Tls?.RemoteCertificate as X509Certificate2);
        CloseWhenChanged(connection, credential, admitted.Caller);
        if (!hasAlias)
        {
            return connection;
        }

        var alias = remote.WithHost(admitted.Host).WithSystem(
            FormattableString.Invariant($"{AliasedConnection.AliasPrefix}{Interlocked.Increment(ref _aliases)}"));
        if (!isFiltered)
        {
            return _trustedClients.Open(connection, alias, admitted.Handshake);
        }

        var filter = new ClientFilter(System, _access, admitted.Caller, peer, admitted.Tls?.RemoteCertificate);
        return new ClientConnection(connection, filter, alias, admitted.Handshake.Origin)
        {
            Notice = InboundAuthenticator.IsFromReplica(admitted.Frame.Memory, _address!)
                && !admitted.Caller.May(Permissions.Replicate)
                ? filter.Refusal(Permissions.Replicate)
                : null,
        };

        void Closed(SocketConnection closed)
        {
            Forget(closed);
            place?.Dispose();
            admitted.Slot?.Dispose();
        }
    }

    /// <summary>Closes the connection if the peer's permissions change, since the handshake fixed them.</summary>
    private void CloseWhenChanged(SocketConnection connection, Credential credential, Caller caller)
    {
        if (_trust.Access.IsOn)
        {
            _admissions[connection] = _trust.Access.Track(credential, caller, needsExactRules: true,
                () => ThreadPool.QueueUserWorkItem(_ => connection.Close(DisassociateInfo.Shutdown)));
            if (connection.IsClosed)
            {
                Untrack(connection);
            }
        }
    }

    private void Untrack(SocketConnection closed)
    {
        _admissions.TryRemove(closed, out var admission);
        admission?.Dispose();
    }

    private void Forget(SocketConnection closed)
    {
        Untrack(closed);
        _connections.TryRemove(closed, out _);
        closed.Handoffs?.Dispose();
        if (closed.Cluster is { } gate)
        {
            _clusters.Remove(gate);
        }
    }

    /// <inheritdoc cref="ClusterProbe"/>
    private async Task<ProbeAnswer> ProbeAsync(Address replica, CancellationToken cancellation) =>
        await HandshakeAsync(_routes.To(replica), sendsToken: true, cancellation).ConfigureAwait(false) is { } answer
        && (answer.IsFrom(replica) || _routes.IsContact(replica) || IsChannel(replica))
            ? answer.Ids
            : default;

    private PeerAccessCheck CheckOf(Address peer) => new(
        _trust.Access, peer, hasCredentials: _trust.Tls is not null || _trust.Token is not null, _warnings,
        cancellation => HandshakeAsync(peer, static _ => HandshakeProbe.UnknownToken, at: null, cancellation));

    private Task<HandshakeAnswer?> HandshakeAsync(Address replica, bool sendsToken, CancellationToken cancellation) =>
        HandshakeAsync(replica, token => sendsToken ? token : null, at: null, cancellation);

    /// <summary>A source address gets no token, because behind NAT it may lead to any service.</summary>
    private Task<HandshakeAnswer?> IdentifyAsync(Address replica, IPEndPoint? at, CancellationToken cancellation) =>
        HandshakeAsync(replica, token => at is null ? token : null, at, cancellation);

    /// <summary>Opens a connection for one handshake, without involving the local Akka.Remote.</summary>
    private async Task<HandshakeAnswer?> HandshakeAsync(
        Address replica, Func<string?, string?> chooseToken, IPEndPoint? at, CancellationToken cancellation)
    {
        try
        {
            var (endpoint, other) = at is not null
                ? (at, null)
                : await _settings.ResolveAsync(replica.Host, replica.Port ?? 0)
                    .WaitAsync(cancellation).ConfigureAwait(false);
            using var socket = await Dialer.ConnectAsync(endpoint, other, cancellation).ConfigureAwait(false);
            // A replica on Akka's transport must not take this connection for this system's real one.
            var origin = _address!.WithPort(((IPEndPoint)socket.LocalEndPoint!).Port);
            var probe = new HandshakeProbe(origin, chooseToken);
            await AuthenticateOutboundAsync(socket, replica, replica, probe, null, null, cancellation)
                .ConfigureAwait(false);
            return await probe.AskAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is SocketException or OperationCanceledException or ObjectDisposedException
            or InvalidAssociationException)
        {
            return null;
        }
    }

    /// <param name="socket">Connected.</param>
    /// <param name="remote">The address that the peer must announce.</param>
    /// <param name="route">The address that the socket is connected to.</param>
    /// <param name="probe">Gets the connection in place of Akka; null for Akka.</param>
    /// <param name="handoffs">Disposed of with the connection; null for a probe.</param>
    /// <param name="slot">Disposed of with the connection; null unless the peer is a client.</param>
    /// <param name="deadline">Ends the TLS handshake.</param>
    /// <exception cref="InvalidAssociationException">
    /// The peer is refused, or refuses; the socket is closed then.
    /// </exception>
    [SuppressMessage(
        "Reliability", "CA2000", Justification = "The streams go with the connection, or are disposed of.")]
    private async Task<AssociationHandle> AuthenticateOutboundAsync(
        Socket socket, Address remote, Address route, HandshakeProbe? probe, ReadHandoffs.Entry? handoffs,
        IDisposable? slot, CancellationToken deadline)
    {
        var peer = ConnectionRejection.PeerAt(route);
        SslStream? tls = null;
        string? validationError = null;
        try
        {
            if (_trust.Tls is { } files)
            {
                var raw = new UnauthenticatedStream(socket);
                tls = new SslStream(raw);
                await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                await tls.AuthenticateAsClientAsync(
                    files.ClientOptions(route.Host, reason => validationError = reason), deadline)
                    .ConfigureAwait(false);
                raw.Admit();
            }

            var certificate = tls?.RemoteCertificate as X509Certificate2;
            var (caller, token) = _trust.Dialled(remote, certificate);
            if (caller is null)
            {
                validationError = $"it is at a replica's address, but its certificate {certificate?.Subject} matches "
                    + "no user with the permission replicate";
                throw new AuthenticationException(validationError);
            }

            // The TLS handshake has verified the peer's certificate and name by now.
            token = probe is null ? token : probe.ChooseToken(token);
            if (HasOnlyToken && token is not null)
            {
                await tls!.WriteAsync(TokenPreamble.Of(token), deadline).ConfigureAwait(false);
            }

            var connection = Keep(
                new SocketConnection(socket, _settings.MaxFrameBytes, _address!, remote, Closed, System, _log)
                {
                    Tls = tls,
                    Handoffs = handoffs,
                    ReadsOnOwnThread = _access.IsClientAlone && probe is null && !SocketDefaults.CompletesInline,
                    Answered = frame => probe is not null || IsRightPeer(frame, remote, peer, certificate),
                    AnsweredNoFrame = probe is null ? () => _access.Rejection = OtherProtocol(peer) : () => { },
                    Cluster = probe is null
                        ? new ClusterGate(System, remote, isDialled: true, ProbeAsync, _warnings)
                        {
                            IsTrusted = caller.May(Permissions.Replicate),
                            PeerIp = ((IPEndPoint)socket.RemoteEndPoint!).Address,
                            AccessCheck = CheckOf(remote),
                            AcceptsAnyName = IsChannel(remote),
                        }
                        : null,
                });

            // A replica that is trusted for its address has no credential to revoke.
            if (caller is not { Name: Caller.AnonymousName, Permissions: Permissions.All })
            {
                CloseWhenChanged(connection, Credential.Of(null, certificate), caller);
            }

            probe?.Use(connection, token);
            return !caller.May(Permissions.Replicate)
                ? new ClientConnection(
                    connection, new ClientFilter(System, _access, caller, peer, tls?.RemoteCertificate), remote, remote)
                : HasOnlyToken ? new TokenOnlyConnection(connection, System)
                : token is null ? connection
                : new TokenConnection(connection, token);
        }
        catch (Exception fault) when (fault is AuthenticationException or IOException or OperationCanceledException)
        {
            var hasFailedAtToken = HasOnlyToken && fault is IOException && tls!.IsAuthenticated;
            socket.Dispose();
            if (tls is not null)
            {
                await tls.DisposeAsync().ConfigureAwait(false);
            }

            if (validationError is not null)
            {
                _access.Refused.Report(peer, validationError);
            }

            var reason = validationError is not null ? $"{peer} is refused: {validationError}"
                : hasFailedAtToken ? $"{peer} {NeedsCertificate}"
                : $"{peer} did not complete the TLS handshake (it may not use TLS, or the port may be wrong): "
                    + $"{fault.GetBaseException().Message}";
            _access.Rejection = probe is null ? new(peer, Refused.Line(reason)) : _access.Rejection;
            throw new InvalidAssociationException(Refused.Line(reason), fault);
        }

        void Closed(SocketConnection closed)
        {
            Forget(closed);
            slot?.Dispose();
        }
    }

    private ConnectionRejection OtherProtocol(string peer)
    {
        var line = $"{peer} {LogMarkers.OtherProtocol} does; this may be the wrong port, such as the REST port. "
            + "Use the port in paxi.address";
        _log.Warning("{0}", line);
        return new(peer, line);
    }

    /// <summary>A connection to the wrong peer is closed, so that the next attempt resolves the name again.</summary>
    private bool IsRightPeer(ByteString? first, Address dialled, string peer, X509Certificate2? certificate)
    {
        if (IsChannel(dialled) && first is not null && AkkaHandshake.Find(first.Memory) is { } handshake)
        {
            // If the replica dials this client, it gives its own name and not that of the contact point.
            _trust.NoteCertificate(handshake.Origin, certificate);
        }

        var wrong = IsChannel(dialled) ? null : OtherName(first, dialled, peer);
        _access.Rejection = (wrong ?? ErrorIn(first, peer)) is { } line ? new(peer, line) : null;
        return wrong is null;
    }

    /// <summary>
    /// An actor system drops messages that name another address than its own, such as localhost for 127.0.0.1.
    /// </summary>
    private string? OtherName(ByteString? first, Address dialled, string peer)
    {
        if (first is null || AkkaHandshake.Find(first.Memory) is not { Origin: var own }
            || PeerInfo.NameOf(own) == PeerInfo.NameOf(dialled))
        {
            return null;
        }

        if (_routes.IsContact(dialled))
        {
            // The client resolves the contact point again when this connection closes.
            return Refused.Line($"{peer} now leads to {ClientConnection.UriOf(own)}, and the client is reconnecting");
        }

        var line = Refused.Line($"{peer} identifies itself as {ClientConnection.UriOf(own)} and drops messages for "
                + $"{ClientConnection.UriOf(dialled)}")
            + "; use the same spelling of its address, or wait if DNS is stale: "
            + "the name is resolved again for each attempt";
        _warnings.Warn(line);
        return line;
    }

    /// <summary>
    /// In TLS 1.3 the client's handshake completes before the server has checked the client's certificate.
    /// </summary>
    private string? ErrorIn(ByteString? first, string peer)
    {
        if (first is null)
        {
            return _trust.Tls is null ? null
                : HasOnlyToken ? $"{peer} {NeedsCertificate}"
                : $"{peer} closed the connection immediately; it may have rejected paxi.tls.certificate. "
                    + "See its log for the reason";
        }

        if (AkkaHandshake.Find(first.Memory) is not { Cookie: { Length: > 0 } refusal })
        {
            return null;
        }

        var line = Refused.Line($"{peer} says: {refusal}");
        if (!_access.IsClientAlone)
        {
            // A client reports it with each command that fails. A replica has only its log.
            _warnings.Warn(line);
        }

        return line;
    }
}
