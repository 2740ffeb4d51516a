using System.Net.Sockets;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A socket whose peer is not known yet. Until <see cref="Admit"/> it brings a bounded number of bytes, and what they cause,
/// TLS's arithmetic above all, is done by the thread pool: the thread that waits for sockets serves the replicas.
/// </summary>
internal sealed class StrangerStream(Socket socket) : NetworkStream(socket, ownsSocket: false)
{
    /// <summary>Room for a long chain of certificates.</summary>
    public const int MaxBytes = 64 << 10;

    private bool _isAdmitted;
    private int _left = MaxBytes;

    /// <summary>Whether the peer has sent all that it may.</summary>
    public bool IsExhausted => _left <= 0;

    public void Admit() => _isAdmitted = true;

    /// <exception cref="IOException">Also when the peer has sent too much.</exception>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _isAdmitted ? base.ReadAsync(buffer, cancellationToken) : ReadCountedAsync(buffer, cancellationToken);

    /// <summary>
    /// For a peer that was dialled and authenticated. It waits in the kernel, because a receive that has to wait may
    /// be woken through the thread pool.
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
            throw new IOException($"more than {MaxBytes} bytes of a stranger");
        }

        var read = await base.ReadAsync(buffer[..Math.Min(buffer.Length, _left)], cancellation).ConfigureAwait(false);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        _left -= read;
        return read;
    }
}
