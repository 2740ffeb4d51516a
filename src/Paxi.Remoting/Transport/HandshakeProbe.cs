using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace Paxi.Actors.Remoting;

/// <summary>Exchanges one handshake with a replica to learn its cluster ID, and closes the connection.</summary>
/// <param name="origin">The address that this end gives as its own.</param>
/// <param name="replica">The address that was dialled.</param>
internal sealed class HandshakeProbe(Address origin, Address replica) : IHandleEventListener
{
    private readonly TaskCompletionSource<ByteString?> _answer =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private SocketConnection _connection = null!;
    private string? _token;

    /// <param name="connection">To the replica, with nothing sent yet.</param>
    /// <param name="token">What the replica is shown; null for none.</param>
    public void Use(SocketConnection connection, string? token) => (_connection, _token) = (connection, token);

    public void Notify(IHandleEvent ev) => _answer.TrySetResult((ev as InboundPayload)?.Payload);

    /// <returns>As <see cref="ClusterProbe"/> does.</returns>
    /// <exception cref="OperationCanceledException">No answer came before the cancellation.</exception>
    public async Task<ProbeAnswer> AskAsync(CancellationToken cancellation)
    {
        try
        {
            _connection.ReadHandlerSource.SetResult(this);
            var info = new PeerInfo(0, 0, IsClient: true) { IsProbe = true };
            _connection.Write(info.AppendTo(new AkkaHandshake(origin, 1, _token ?? "").ToFrame()));
            var frame = await _answer.Task.WaitAsync(cancellation).ConfigureAwait(false);

            // A cookie in the answer says why the replica refuses this caller.
            if (frame is null || AkkaHandshake.Find(frame.Memory) is not { Cookie: "", Origin: var name }
                || PeerInfo.NameOf(name) != PeerInfo.NameOf(replica))
            {
                return default;
            }

            return PeerInfo.Find(frame.Memory) is { } answer
                ? new ProbeAnswer(answer.Cluster == 0 ? null : answer.Cluster, answer.Addresses)
                : new ProbeAnswer(0, 0);
        }
        finally
        {
            _connection.Write(AkkaInstruction.ShuttingDown);
            _connection.Close(DisassociateInfo.Shutdown);
        }
    }
}
