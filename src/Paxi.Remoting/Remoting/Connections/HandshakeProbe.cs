using System.Diagnostics;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Paxi.Actors.Remoting;

/// <summary>Exchanges one handshake with a replica to learn its name and cluster ID, and disconnects.</summary>
/// <param name="origin">The address that this end gives as its own.</param>
/// <param name="chooseToken">
/// Gets this process's token, and returns the one to send. A replica that denies it still gives its name and UID.
/// </param>
internal sealed class HandshakeProbe(Address origin, Func<string?, string?> chooseToken) : IHandleEventListener
{
    /// <summary>No user can have this token, because it contains a space.</summary>
    public const string UnknownToken = "no user";

    private readonly TaskCompletionSource<ByteString?> _answer =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private SocketConnection _connection = null!;
    private string? _token;

    public static ByteString ToFrame(Address origin, string token, ulong cluster = 0) =>
        new PeerInfo(cluster, 0, IsClient: true) { IsProbe = true }
            .AppendTo(new AkkaHandshake(origin, 1, token).ToFrame());

    /// <summary>The token to send; null for none.</summary>
    /// <param name="own">This process's token; null for none.</param>
    public string? ChooseToken(string? own) => chooseToken(own);

    /// <param name="connection">A new connection to the replica.</param>
    /// <param name="token">The result of <see cref="ChooseToken"/>.</param>
    public void Use(SocketConnection connection, string? token) => (_connection, _token) = (connection, token);

    public void Notify(IHandleEvent ev) => _answer.TrySetResult((ev as InboundPayload)?.Payload);

    /// <returns>Null if the answer is not a handshake.</returns>
    /// <exception cref="OperationCanceledException">No answer came before the cancellation.</exception>
    public async Task<HandshakeAnswer?> AskAsync(CancellationToken cancellation)
    {
        try
        {
            _connection.ReadHandlerSource.SetResult(this);
            var sentAt = Stopwatch.GetTimestamp();
            _connection.Write(ToFrame(origin, _token ?? ""));
            var frame = await _answer.Task.WaitAsync(cancellation).ConfigureAwait(false);
            var roundTrip = Stopwatch.GetElapsedTime(sentAt);
            if (frame is null || AkkaHandshake.Find(frame.Memory) is not { } handshake)
            {
                return null;
            }

            // A cookie in the answer says why the replica refuses this caller.
            var isDenied = handshake.Cookie.Length > 0;
            var ids = PeerInfo.Find(frame.Memory) is { } answer
                ? new ProbeAnswer(answer.Cluster == 0 ? null : answer.Cluster, answer.Addresses)
                : new ProbeAnswer(0, 0);
            return new HandshakeAnswer(handshake.Origin, handshake.Uid, isDenied ? default : ids, isDenied, roundTrip);
        }
        finally
        {
            _connection.Write(AkkaInstruction.ShuttingDown);
            _connection.Close(DisassociateInfo.Shutdown);
        }
    }
}
