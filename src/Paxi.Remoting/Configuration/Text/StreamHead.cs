using System.Buffers;
using System.IO.Pipelines;

namespace Paxi.Actors.Configuration;

/// <summary>Reads the first bytes of a stream without consuming them, also if the stream is a pipe.</summary>
internal static class StreamHead
{
    private const int BufferBytes = 256 << 10;

    /// <returns>Up to <paramref name="bytes"/> first bytes, and a stream that still begins with them.</returns>
    public static (byte[] Head, Stream Whole) Peek(Stream source, int bytes, bool leaveOpen)
    {
        var reader = PipeReader.Create(
            source, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: leaveOpen));
        var read = reader.ReadAtLeastAsync(bytes).AsTask().GetAwaiter().GetResult().Buffer;
        var head = read.Slice(0, Math.Min(read.Length, bytes)).ToArray();
        reader.AdvanceTo(read.Start);
        return (head, reader.AsStream());
    }
}
