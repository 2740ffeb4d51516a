using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The stream of a socket whose peer is not authenticated yet. Until <see cref="Admit"/>, it reads a bounded number of
/// bytes and continues on the thread pool, so that TLS handshakes do not run on the thread that serves the replicas'
/// sockets.
/// </summary>
internal sealed class UnauthenticatedStream(Socket socket) : NetworkStream(socket, ownsSocket: false)
{
    /// <summary>Room for a long chain of certificates.</summary>
    public const int MaxBytes = 64 << 10;

    private bool _isAdmitted;
    private int _left = MaxBytes;

    /// <summary>Whether the peer has sent all that it may.</summary>
    public bool IsExhausted => _left <= 0;

    public void Admit() => _isAdmitted = true;

    /// <exception cref="IOException">The read failed, or the peer has exceeded its byte limit.</exception>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _isAdmitted ? base.ReadAsync(buffer, cancellationToken) : ReadCountedAsync(buffer, cancellationToken);

    /// <summary>
    /// A blocking read from a peer that was dialled and authenticated. It waits in the kernel, because a receive that
    /// has to wait may be woken through the thread pool.
    /// </summary>
    public override int Read(Span<byte> buffer)
    {
        Socket.Poll(-1, SelectMode.SelectRead);
        return buffer.IsEmpty ? 0 : base.Read(buffer);
    }

    private async ValueTask<int> ReadCountedAsync(Memory<byte> buffer, CancellationToken cancellation)
    {
        if (IsExhausted)
        {
            throw new IOException($"an unauthenticated peer sent more than {MaxBytes} bytes");
        }

        var read = await base.ReadAsync(buffer[..Math.Min(buffer.Length, _left)], cancellation).ConfigureAwait(false);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        _left -= read;
        return read;
    }
}
