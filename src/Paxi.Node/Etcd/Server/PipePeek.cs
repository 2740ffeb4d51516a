using System.Buffers;
using System.IO.Pipelines;

namespace Paxi.Node.Etcd;

internal static class PipePeek
{
    /// <summary>Returns the first bytes of a pipe and leaves them there; null if the pipe ends before.</summary>
    public static async ValueTask<byte[]?> PeekAsync(this PipeReader pipe, int count, CancellationToken cancellation)
    {
        var buffer = (await pipe.ReadAtLeastAsync(count, cancellation)).Buffer;
        var bytes = buffer.Length < count ? null : buffer.Slice(0, count).ToArray();

        // One byte stays unexamined, so that the next read does not wait for more.
        pipe.AdvanceTo(buffer.Start, buffer.GetPosition(Math.Min(count - 1, buffer.Length)));
        return bytes;
    }
}
