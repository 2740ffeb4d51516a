using System.Buffers;
using System.Buffers.Binary;

namespace Paxi.Bench.Versus;

/// <summary>One call on a <see cref="GrpcConnection"/>. It is told its responses and its end by the thread that reads.</summary>
internal abstract class GrpcCall
{
    /// <summary>In front of each message: whether it is compressed, and its length.</summary>
    public const int PrefixBytes = 5;

    private ArrayBufferWriter<byte>? _begun;

    public int Stream { get; set; }

    /// <summary>Bytes that the server has granted beyond its initial window, less those that were sent.</summary>
    public int Credit { get; set; }

    /// <summary>Bytes that were received and not yet granted anew.</summary>
    public int Received { get; set; }

    /// <summary>The payload of a frame, which need not end where a message does.</summary>
    public void Take(ReadOnlySpan<byte> data)
    {
        var begun = _begun;
        begun?.Write(data);
        var rest = begun is null ? data : begun.WrittenSpan;
        while (rest.Length >= PrefixBytes && PrefixBytes + BinaryPrimitives.ReadInt32BigEndian(rest[1..]) is var end && end <= rest.Length)
        {
            Hear(rest[PrefixBytes..end]);
            rest = rest[end..];
        }

        if (rest.Length != begun?.WrittenCount)
        {
            _begun = rest.IsEmpty ? null : new ArrayBufferWriter<byte>();
            _begun?.Write(rest);
        }
    }

    /// <summary>Once, however it ended.</summary>
    public abstract void End();

    protected abstract void Hear(ReadOnlySpan<byte> message);
}
