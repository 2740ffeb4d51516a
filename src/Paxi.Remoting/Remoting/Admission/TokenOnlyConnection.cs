using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The outbound connection of a client without a certificate, which has sent a <see cref="TokenPreamble"/>. A replica
/// that denies the token says so in its handshake, and decodes no request. This end then answers the client's requests
/// in its place, so that they fail at once and with a known outcome.
/// </summary>
internal sealed class TokenOnlyConnection : AssociationHandle, IHandleEventListener
{
    private readonly SocketConnection _connection;
    private readonly ActorSystem _system;
    private IHandleEventListener? _akka;
    private bool _isAnswered;

    /// <summary>Null unless the replica has denied the token. Akka sends no message before that is known.</summary>
    private volatile ClientFilter? _denial;

    public TokenOnlyConnection(SocketConnection connection, ActorSystem system)
        : base(connection.LocalAddress, connection.RemoteAddress)
    {
        (_connection, _system) = (connection, system);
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
        if (_denial is not { } denial || AkkaMessage.Find(payload.Memory) is not { } message)
        {
            return _connection.Write(payload);
        }

        if (message.Sender.Length > 0 && FindAnswer(denial, message) is { } answer)
        {
            _akka!.Notify(new InboundPayload(new AkkaMessage(message.Sender, answer, "").ToFrame()));
        }

        return true;
    }

    [Obsolete("As the base says; Akka still calls it.")]
    public override void Disassociate() => _connection.Disassociate();

    public void Notify(IHandleEvent ev)
    {
        if (!_isAnswered && ev is InboundPayload inbound)
        {
            _isAnswered = true;
            if (AkkaHandshake.Find(inbound.Payload.Memory) is { Cookie: { Length: > 0 } reason })
            {
                _denial = ClientFilter.Denying(_system, reason);
            }
        }

        _akka!.Notify(ev);
    }

    private static AkkaPayload? FindAnswer(ClientFilter denial, AkkaMessage message)
    {
        try
        {
            return denial.Check(message).Answer;
        }
        catch (WireFormatException)
        {
            // A replica would not answer such a message either.
            return null;
        }
    }
}
