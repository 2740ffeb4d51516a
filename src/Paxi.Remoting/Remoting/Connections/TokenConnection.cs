using Akka.Remote.Transport;
using Google.Protobuf;

namespace Paxi.Actors.Remoting;

/// <summary>An outbound connection that adds a token to its first frame, which is Akka's handshake.</summary>
internal sealed class TokenConnection : AssociationHandle
{
    private readonly SocketConnection _connection;
    private string? _token;

    public TokenConnection(SocketConnection connection, string token)
        : base(connection.LocalAddress, connection.RemoteAddress) =>
        (_connection, _token, ReadHandlerSource) = (connection, token, connection.ReadHandlerSource);

    public override bool Write(ByteString payload)
    {
        if (_token is { } token && AkkaHandshake.Find(payload.Memory) is { } handshake)
        {
            (_token, payload) = (null, (handshake with { Cookie = token }).ToFrame());
        }

        return _connection.Write(payload);
    }

    [Obsolete("As the base says; Akka still calls it.")]
    public override void Disassociate() => _connection.Disassociate();
}
