using System.Net;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Checks the cluster ID on one connection, so that a wrong or reassigned address cannot mix two clusters. Both ends
/// send a <see cref="PeerInfo"/> before their first message, and again when they get an ID. While the IDs agree, or the
/// peer has none yet, messages pass without being parsed. A peer on Akka's transport sends no such info, and gets
/// requests only through <see cref="VerifiedLinks"/>.
/// <para>
/// From a peer of another cluster only envelopes (batches of messages between replicas) pass, marked with the peer's
/// ID, because the epochs must learn of a cluster ID conflict. The links drop the rest. Client requests and the
/// messages of Akka.Cluster are dropped here. The messages of an application that embeds Paxi always pass. Thread-safe.
/// </para>
/// <para>None of Paxi's messages pass unless the <see cref="PeerAccessCheck"/> allows them.</para>
/// </summary>
/// <param name="system">The actor system that has the connection.</param>
/// <param name="remote">The address that was dialled, or the one that the dialling peer gave as its own.</param>
/// <param name="isDialled">Whether this end dialled.</param>
/// <param name="probe">Asks other replicas before a client pins an ID.</param>
/// <param name="warnings">The transport's log of wrong peers.</param>
internal sealed class ClusterGate(
    ActorSystem system, Address remote, bool isDialled, ClusterProbe probe, PeerWarnings warnings)
    : IHandleEventListener
{
    /// <summary>
    /// How long a mismatched connection stays open, so that both clusters can detect the conflict. Then the name is
    /// resolved again.
    /// </summary>
    private static readonly TimeSpan MismatchLifetime = TimeSpan.FromSeconds(5);

    private readonly ClusterIds _ids = ClusterIds.Of(system);
    private readonly RemoteAccess _access = RemoteAccess.Of(system);
    private readonly Lock _lock = new();
    private SocketConnection _connection = null!;
    private IHandleEventListener _akka = null!;
    private volatile State _state = new(0, 0, Requests.Pass);
    private volatile bool _isOpen;
    private volatile ForeignPeer? _foreign;
    private volatile ConnectionRejection? _dropReason;
    private ulong _uid;
    private bool _hasHandshake;
    private volatile bool _hasCarriedEnvelope;
    private volatile bool _isOnAkkasTransport;

    /// <summary>The last info sent and received; null before the handshake, or if the peer sends none.</summary>
    private PeerInfo? _sent;
    private PeerInfo? _received;

    /// <summary>The peer info for which this client is choosing a cluster ID (<see cref="ClusterPin"/>).</summary>
    private PeerInfo? _choosingFor;
    private Requests _choice = Requests.Pass;

    /// <summary>What happens to the client requests that this end sends.</summary>
    private enum Requests
    {
        Pass,
        Wait,
        Drop,
    }

    /// <summary>Whether messages need no check in either direction.</summary>
    public bool IsOpen => _isOpen;

    /// <summary>Whether the peer has the permission <c>replicate</c>.</summary>
    public bool IsTrusted { get; init; }

    /// <summary>Whether this end has dialled without knowing which replica will answer.</summary>
    public bool AcceptsAnyName { get; init; }

    public required PeerAccessCheck AccessCheck { get; init; }

    public required IPAddress PeerIp { get; init; }

    /// <summary>The hash is 0 unless the peer is a replica of this cluster with users.</summary>
    public (Address Address, ulong Hash) PeerAccess => (remote, _state.PeerAccessHash);

    /// <summary>Null unless the peer is of another cluster.</summary>
    public ForeignPeer? Foreign => HasVerifiedAddress ? _foreign : null;

    /// <summary>A client can claim any address, so its connection says nothing about the process there.</summary>
    private bool HasVerifiedAddress => isDialled || IsTrusted;

    /// <summary>Whether the system has no application's traffic, so that the whole connection is Paxi's.</summary>
    private bool IsExclusive => _ids.IsNode || _access.IsClientAlone;

    /// <summary>The peer's cluster ID; 0 if it reports none, or if the connection leads to another address.</summary>
    public ulong ReportedBy(Address peer) =>
        HasVerifiedAddress && PeerInfo.NameOf(peer) == PeerInfo.NameOf(remote) ? _state.Peer : 0;

    public bool IsOtherProcess(string name, int uid)
    {
        lock (_lock)
        {
            return HasVerifiedAddress && _hasHandshake && (int)_uid != uid && PeerInfo.NameOf(remote) == name;
        }
    }

    public void Attach(SocketConnection connection)
    {
        _connection = connection;
        AccessCheck.Attach(() => connection.IsClosed, Refresh);
    }

    public IHandleEventListener Before(IHandleEventListener akka)
    {
        _akka = akka;
        return this;
    }

    /// <returns>False if Akka should keep the frame and try again.</returns>
    public bool Write(ByteString frame)
    {
        if (AkkaMessage.IsOne(frame.Span))
        {
            var state = StateFor(frame);
            if (state.IsExcluded)
            {
                return IsPaxiTraffic(AkkaMessage.Find(frame.Memory)) || _connection.WriteUnchecked(frame);
            }

            if (_isOnAkkasTransport && IsIntercepted(frame))
            {
                return true;
            }

            if (state.Requests == Requests.Pass || !IsRequest(AkkaMessage.Find(frame.Memory)))
            {
                return _connection.WriteUnchecked(frame);
            }

            if (state is { Requests: Requests.Drop, Own: 0 } && _ids.FindPin(remote) is null)
            {
                ReportDrop(state.Peer);
            }

            return state.Requests == Requests.Drop;
        }

        if (AkkaHandshake.Find(frame.Memory) is null)
        {
            return _connection.WriteUnchecked(frame);
        }

        bool isWritten;
        lock (_lock)
        {
            _sent = InfoOf(_ids.FindPin(remote));
            var info = WithAccessAge(_sent) with { Dialled = isDialled ? PeerInfo.NameOf(remote) : "" };

            // A replica closes the connection if the info in the handshake does not name it, so a heartbeat carries it.
            isWritten = AcceptsAnyName
                ? _connection.WriteUnchecked(frame)
                    && _connection.WriteUnchecked(info.AppendTo(AkkaInstruction.Heartbeat))
                : _connection.WriteUnchecked(info.AppendTo(frame));
        }

        Refresh();

        // Akka retries an unsent handshake until it times out, and ignores the end of the connection meanwhile.
        return isWritten || _connection.IsClosed;
    }

    public void Notify(IHandleEvent ev)
    {
        if (ev is InboundPayload { Payload: var frame })
        {
            if (!AkkaMessage.IsOne(frame.Span))
            {
                OnInstruction(frame);
            }
            else if (!_isOpen)
            {
                ev = new InboundPayload(FilterInbound(frame) ?? AkkaInstruction.Heartbeat);
            }
        }

        _akka.Notify(ev);
    }

    /// <summary>Compares the IDs again, and sends the own one if it has changed.</summary>
    public void Refresh()
    {
        ClusterPin? pin;
        PeerInfo? chooseFor = null;
        (PeerInfo Own, PeerInfo Peer, ForeignPeer Event)? mismatch = null;
        lock (_lock)
        {
            pin = _ids.FindPin(remote);
            var own = InfoOf(pin);
            if (_sent is not null && _sent != own)
            {
                _sent = own;
                _connection.WriteUnchecked(WithAccessAge(own).AppendTo(AkkaInstruction.Heartbeat));
            }

            var peer = own.IsClient && _received is { IsClient: true } ? null : _received;
            if (pin is { IsOpen: true } && peer is not null && peer != _choosingFor)
            {
                (chooseFor, _choosingFor, _choice) = (peer, peer, Requests.Wait);
            }

            var state = new State(own.Cluster, peer?.Cluster ?? 0, RequestsOf(pin, own, peer));
            _state = state = own.IsReplica && _hasHandshake ? CheckAccess(state, peer) : state;
            var isAccepted = state is { Requests: Requests.Pass, IsExcluded: false, MayBeReplica: false }
                && (own.IsClient || !state.IsUnverified);
            _isOpen = _sent is not null && isAccepted && !_isOnAkkasTransport;
            if (state.Requests == Requests.Pass && _dropReason is { } reason && _access.Rejection == reason)
            {
                _access.Rejection = null;
            }

            if (state.Peer != 0)
            {
                pin?.NoteReported(remote, state.IsForeign);
            }

            if (state.IsForeign != _foreign is not null)
            {
                _foreign = state.IsForeign ? new ForeignPeer(PeerInfo.NameOf(remote), _uid) : null;
                mismatch = state.IsForeign ? (own, peer!, _foreign!) : null;
            }
        }

        if (mismatch is var (ours, theirs, foreign))
        {
            ReportRejection(new(ConnectionRejection.PeerAt(remote), DescribeMismatch(pin, ours, theirs)),
                isConnectionError: !theirs.IsClient);
            system.EventStream.Publish(foreign);
        }

        if (chooseFor is not null)
        {
            _ = ChooseAsync(pin!, chooseFor);
        }
    }

    private static bool IsRequest(AkkaMessage? message) =>
        message?.Payload is { Serializer: PaxiSerializer.FixedIdentifier, Manifest: PaxiSerializer.RequestsManifest };

    private bool IsIntercepted(ByteString frame) =>
        _ids.FindLinks(remote) is { } links && AkkaMessage.Find(frame.Memory) is { } message
        && links.Intercepts(message);

    /// <summary>A refused peer stays reachable for Akka.Cluster, which could otherwise down the wrong side.</summary>
    private bool IsPaxiTraffic(AkkaMessage? message) =>
        (IsExclusive && _access.Control.Protection.Excluded.IsCompleted)
        || message?.Payload is { Serializer: PaxiSerializer.FixedIdentifier or HyperionSerializer.FixedIdentifier };

    private PeerInfo InfoOf(ClusterPin? pin) => pin is null
        ? _ids.OwnInfo with { AccessHash = IsTrusted && _ids.HostsReplica ? _access.Control.SecretHash : 0 }
        : new PeerInfo(pin.Id, 0, IsClient: true);

    private PeerInfo WithAccessAge(PeerInfo info) =>
        info with { AccessAge = _access.Control.Protection.AgeMilliseconds };

    private State CheckAccess(State state, PeerInfo? peer)
    {
        var hash = IsTrusted ? peer?.AccessHash ?? 0 : 0;
        if (!_access.Control.IsOn)
        {
            // Another cluster that dials a reassigned address must not stop the replica there.
            var isOwnCluster = state.Own == state.Peer
                || (state.Own == 0 && (isDialled || state.Requests != Requests.Drop));
            return isOwnCluster && peer is { IsReplica: true } ? Checked() : state;
        }

        return !IsTrusted || state.IsForeign ? state
            : peer?.IsReplica ?? (_hasCarriedEnvelope || AccessCheck.IsKnownReplica) ? Checked()
            : state with { MayBeReplica = peer is null };

        State Checked() => state with { IsExcluded = !AccessCheck.Allows(), PeerAccessHash = hash };
    }

    /// <summary>On Akka's transport, only an envelope distinguishes a replica from another actor system.</summary>
    private State StateFor(ByteString message)
    {
        if (_state.MayBeReplica && AkkaMessage.Find(message.Memory)?.Payload is
            { Serializer: PaxiSerializer.FixedIdentifier, Manifest: PaxiSerializer.EnvelopeManifest })
        {
            _hasCarriedEnvelope = true;
            Refresh();
        }

        return _state;
    }

    private Requests RequestsOf(ClusterPin? pin, PeerInfo own, PeerInfo? peer)
    {
        if (peer is null || own.Cluster != 0)
        {
            return peer is { Cluster: not 0 } && peer.Cluster != own.Cluster ? Requests.Drop : Requests.Pass;
        }

        // A replica without an ID recognizes its cluster by the configured addresses, or by the vote that it had there.
        return pin is not null ? _choice
            : peer.Cluster == _ids.Former ? Requests.Pass
            : peer.Cluster != 0 && own.Addresses != 0 && own.Addresses != peer.Addresses ? Requests.Drop
            : Requests.Pass;
    }

    private void OnInstruction(ByteString instruction)
    {
        var (handshake, info) = (AkkaHandshake.Find(instruction.Memory), PeerInfo.Find(instruction.Memory));
        if (handshake is not null || info is not null)
        {
            lock (_lock)
            {
                _received = info is null ? _received : info with { AccessAge = null };
                (_uid, _hasHandshake) = (handshake?.Uid ?? _uid, true);
                AccessCheck.Hear(handshake, info);

                // A denial has a cookie and no info. Its sender executes no request, and answers each with the reason.
                _isOnAkkasTransport = _received is null && handshake is { Cookie.Length: 0 };
            }

            if (HasVerifiedAddress)
            {
                _ids.FindLinks(remote)?.IsNeeded = _isOnAkkasTransport;
            }

            if (IsTrusted && info is { IsClient: false } && handshake is { } peer
                && PeerInfo.NameOf(peer.Origin) == PeerInfo.NameOf(remote))
            {
                _ids.Processes.OnConnected(PeerInfo.NameOf(remote), (int)peer.Uid, PeerIp);
            }

            Refresh();
        }
    }

    /// <summary>Returns null for a message that is dropped.</summary>
    private ByteString? FilterInbound(ByteString frame)
    {
        try
        {
            var state = StateFor(frame);
            if (state.IsExcluded)
            {
                return IsPaxiTraffic(AkkaMessage.Find(frame.Memory)) ? null : frame;
            }

            if (!state.IsUnverified || AkkaMessage.Find(frame.Memory) is not { } message)
            {
                return frame;
            }

            // Envelopes are marked even while this replica has no ID, because it may get one before their delivery.
            return message.Payload switch
            {
                { Serializer: PaxiSerializer.FixedIdentifier, Manifest: PaxiSerializer.EnvelopeManifest } =>
                    (message with { Payload = WithClusterId(message.Payload, state.Peer) }).ToFrame(),
                _ when IsRequest(message) => null,
                _ when !state.IsForeign => frame,
                { Serializer: PaxiSerializer.FixedIdentifier or HyperionSerializer.FixedIdentifier } => null,
                _ => IsExclusive ? null : frame,
            };
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    private static AkkaPayload WithClusterId(AkkaPayload envelope, ulong cluster)
    {
        var writer = new WireWriter(sizeof(ulong) + envelope.Bytes.Length);
        writer.UInt64(cluster);
        writer.Raw(envelope.Bytes.Span);
        return envelope with { Bytes = writer.WrittenMemory, Manifest = PaxiSerializer.MarkedEnvelopeManifest };
    }

    private async Task ChooseAsync(ClusterPin pin, PeerInfo peer)
    {
        var conflict = await pin.ChooseAsync(remote, peer, probe).ConfigureAwait(false);
        lock (_lock)
        {
            if (peer == _choosingFor)
            {
                _choice = conflict is null ? Requests.Pass : Requests.Drop;
            }
        }

        _ids.Refresh();
        if (conflict is not null)
        {
            ReportRejection(new(Peer: null, conflict), isConnectionError: true);
        }
    }

    private string DescribeMismatch(ClusterPin? pin, PeerInfo own, PeerInfo peer)
    {
        if (!peer.IsClient)
        {
            return ConnectionRejection.DescribeMismatch(remote, peer.Cluster, own.Cluster, pin);
        }

        var (ours, theirs) = (DeploymentIdentity.Show(own.Cluster), DeploymentIdentity.Show(peer.Cluster));
        return Refused.Line($"cluster ID mismatch: this replica is in cluster {ours}, but a client at "
            + $"{remote.Host} expects cluster {theirs}. Its requests are ignored");
    }

    /// <summary>The connection stays open, because the peer's cluster may be about to admit this replica.</summary>
    private void ReportDrop(ulong peer)
    {
        var reason = Refused.Line(ConnectionRejection.PeerAt(remote))
            + $" is in cluster {DeploymentIdentity.Show(peer)} and lists other addresses than this replica, which has "
            + "no cluster ID yet. Requests are not sent there. Use another replica, or start this one with --join";
        warnings.Warn(reason);
        _access.Rejection = _dropReason = new(ConnectionRejection.PeerAt(remote), reason);
    }

    private void ReportRejection(ConnectionRejection rejection, bool isConnectionError)
    {
        warnings.Warn(rejection.Message);
        if (isConnectionError)
        {
            _access.Rejection = rejection;
        }

        _ = RetryAfterMismatchAsync();
    }

    private async Task RetryAfterMismatchAsync()
    {
        await Task.Delay(MismatchLifetime).ConfigureAwait(false);
        if (_isOpen || _connection.IsClosed)
        {
            return;
        }

        if (IsExclusive)
        {
            // Akka logs nothing on either side for an orderly shutdown.
            _connection.WriteUnchecked(AkkaInstruction.ShuttingDown);
            _connection.Close(DisassociateInfo.Shutdown);
            return;
        }

        lock (_lock)
        {
            _choosingFor = null;
        }

        Refresh();
    }

    private sealed record State(ulong Own, ulong Peer, Requests Requests)
    {
        /// <summary>Whether the peer has an ID that this end does not have, or not yet.</summary>
        public bool IsUnverified => Peer != 0 && Peer != Own;

        public bool IsForeign => IsUnverified && Own != 0;

        /// <summary>Whether the <see cref="PeerAccessCheck"/> does not allow messages to or from the peer.</summary>
        public bool IsExcluded { get; init; }

        /// <summary>Whether the peer has said nothing about itself, and must be checked if it is a replica.</summary>
        public bool MayBeReplica { get; init; }

        public ulong PeerAccessHash { get; init; }
    }
}
