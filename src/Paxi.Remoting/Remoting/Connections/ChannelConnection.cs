using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The connection of a <see cref="ContactChannel"/>. An actor system accepts only messages for the address
/// that it announces, so each message is readdressed to the replica that has answered the handshake.
/// </summary>
/// <remarks>
/// Two channels may reach the same replica, and Akka's own transport reads only a peer's latest connection. The client
/// therefore announces the socket's local port as its own, which makes each connection another peer.
/// <para>
/// A replica with <c>use-passive-connections = off</c> dials the sender of a message instead, and nothing listens on
/// that port. So an unanswered lookup is repeated with the client's real address as its sender. Once a replica has
/// dialled that address, it is the sender on every connection that carries no replies.
/// </para>
/// </remarks>
internal sealed class ChannelConnection : AssociationHandle, IHandleEventListener
{
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(1);

    private readonly AssociationHandle _connection;
    private readonly int _localPort;
    private readonly EventStream _events;
    private readonly ContactRoutes _routes;
    private IHandleEventListener? _akka;
    private volatile bool _isEnded;
    private volatile bool _carriesReplies;

    // The two handshakes set these addresses, before Akka sends any message.
    private volatile string? _own;
    private volatile string? _ownAlias;
    private volatile string? _replica;

    /// <param name="events">Gets <see cref="Opened"/> and <see cref="Closed"/>.</param>
    public ChannelConnection(AssociationHandle connection, int localPort, EventStream events, ContactRoutes routes)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        (_connection, _localPort, _events, _routes) = (connection, localPort, events, routes);
        _ = ReadHandlerSource.Task.ContinueWith(
            task =>
            {
                _akka = task.Result;
                connection.ReadHandlerSource.SetResult(this);
            },
            CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
    }

    public override bool Write(ByteString payload)
    {
        if (AkkaMessage.Find(payload.Memory) is { } message)
        {
            var isDialledBack = !_carriesReplies && _routes.WasDialled;
            payload = Readdress(message, isDialledBack ? _own : _ownAlias);
            if (!_carriesReplies && !isDialledBack && message.Payload.Serializer == AkkaPayload.SelectionSerializer)
            {
                _ = SendUnlessAnsweredAsync(Readdress(message, _own));
            }
        }
        else if (AkkaHandshake.Find(payload.Memory) is { } handshake)
        {
            var alias = handshake.Origin.WithPort(_localPort);
            _own = AliasedConnection.UriOf(handshake.Origin);
            _ownAlias = AliasedConnection.UriOf(alias);
            payload = (handshake with { Origin = alias }).ToFrame();
        }

        return _connection.Write(payload);
    }

    [Obsolete("As the base says; Akka still calls it.")]
    public override void Disassociate() => _connection.Disassociate();

    /// <summary>Closes the connection as an orderly shutdown, for which Akka logs no warning on either side.</summary>
    public void End()
    {
        _isEnded = true;
        _connection.Write(AkkaInstruction.ShuttingDown);
        _connection.Disassociate("the channel is not needed", NoLogger.Instance);
    }

    public void Notify(IHandleEvent ev)
    {
        if (ev is InboundPayload inbound)
        {
            ev = new InboundPayload(Translate(inbound.Payload));
        }
        else if (ev is Disassociated)
        {
            _events.Publish(new Closed(this));
            ev = _isEnded ? new Disassociated(DisassociateInfo.Shutdown) : ev;
        }

        _akka!.Notify(ev);
    }

    private ByteString Readdress(AkkaMessage message, string? from)
    {
        var sender = AkkaMessage.PathOf(message.Sender);
        return (message with
        {
            Recipient = _replica + AkkaMessage.PathOf(message.Recipient),
            Sender = sender.Length > 0 ? from + sender : "",
        }).ToFrame();
    }

    private async Task SendUnlessAnsweredAsync(ByteString lookup)
    {
        await Task.Delay(LookupTimeout).ConfigureAwait(false);
        if (!_carriesReplies)
        {
            _connection.Write(lookup);
        }
    }

    private ByteString Translate(ByteString frame)
    {
        if (_replica is null && AkkaHandshake.Find(frame.Memory) is { } handshake)
        {
            _replica = AliasedConnection.UriOf(handshake.Origin);
            _events.Publish(new Opened(this, handshake.Origin));
        }

        _carriesReplies |= AkkaMessage.IsOne(frame.Span);
        try
        {
            // The sender is left out, because a reply to it would be sent to the replica's unverified address.
            return AkkaMessage.Find(frame.Memory) is { } message
                ? (message with { Recipient = _own + AkkaMessage.PathOf(message.Recipient), Sender = "" }).ToFrame()
                : frame;
        }
        catch (WireFormatException)
        {
            // Akka reports the malformed frame, and closes the connection.
            return frame;
        }
    }

    /// <param name="Name">The address that the replica announces, with the transport's scheme.</param>
    internal sealed record Opened(ChannelConnection Connection, Address Name) : INoSerializationVerificationNeeded;

    internal sealed record Closed(ChannelConnection Connection) : INoSerializationVerificationNeeded;
}
