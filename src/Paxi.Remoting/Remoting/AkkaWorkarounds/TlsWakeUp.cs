using Google.Protobuf;

namespace Paxi.Actors.Remoting;

/// <summary>
/// DotNetty does not decrypt what arrives while it completes a TLS handshake, until more bytes follow. So the side that
/// connects sends heartbeats until its first frame is answered. Akka's protocol allows them at that point.
/// </summary>
internal static class TlsWakeUp
{
    private const int MaxHeartbeats = 30;

    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    /// <param name="answered">Completes with the peer's first bytes.</param>
    /// <param name="trySendHeartbeat">Returns false if the connection is closed.</param>
    public static async Task RunAsync(Task answered, Func<bool> trySendHeartbeat)
    {
        for (var sent = 0; sent < MaxHeartbeats; sent++)
        {
            await Task.WhenAny(answered, Task.Delay(s_interval)).ConfigureAwait(false);
            if (answered.IsCompleted || !trySendHeartbeat())
            {
                return;
            }
        }
    }

    /// <summary>These few bytes fit into the socket's buffer, so it does not block.</summary>
    public static bool TrySend(Stream stream, ByteString instruction)
    {
        var frame = new FrameBuffer();
        frame.Add(instruction);
        try
        {
            stream.Write(frame.Written.Span);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
