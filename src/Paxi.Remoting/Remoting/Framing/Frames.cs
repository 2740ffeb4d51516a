using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;

namespace Paxi.Actors.Remoting;

/// <summary>Splits a stream of bytes into frames.</summary>
internal sealed class FrameReader(int maxFrameBytes)
{
    /// <summary>The size of a frame's length prefix.</summary>
    public const int HeaderBytes = sizeof(uint);

    private const int UsualBytes = 16 << 10;
    private const int LargeBytes = 256 << 10;

    private byte[] _buffer = new byte[UsualBytes];
    private int _from;
    private int _to;

    /// <summary>Whether the next frame has arrived completely.</summary>
    public bool HasFrame => _to - _from >= HeaderBytes && _to - _from - HeaderBytes >= NextLength;

    /// <summary>Whether every received byte belonged to a frame that was taken.</summary>
    public bool IsEmpty => _to == _from;

    /// <summary>The length of an incomplete frame that needs more than the usual buffer; otherwise 0.</summary>
    public long LargeFrameBytes => _to - _from >= UsualBytes ? HeaderBytes + NextLength : 0;

    /// <summary>The length of the next frame, once its length prefix has arrived.</summary>
    private uint NextLength => BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(_from));

    /// <summary>
    /// Returns a non-empty buffer for the next read, valid until the next call. The caller must first take all complete
    /// frames.
    /// </summary>
    /// <param name="endsWithFrame">Whether a large buffer takes no bytes of the following frames.</param>
    public Memory<byte> Room(bool endsWithFrame = false)
    {
        var held = _to - _from;
        // The buffer grows with the bytes received, not with the declared length, so four bytes cannot make it allocate
        // the largest frame.
        var earned = held < UsualBytes ? UsualBytes : held < LargeBytes ? LargeBytes : int.MaxValue;
        var needed = Math.Clamp(held >= HeaderBytes ? HeaderBytes + (int)NextLength : 0, UsualBytes, earned);
        if (_buffer.Length < needed || (_buffer.Length > UsualBytes && needed == UsualBytes && held < UsualBytes))
        {
            // The buffer also shrinks again, because large frames are rare.
            var other = FrameArrays.Take(needed);
            _buffer.AsSpan(_from, held).CopyTo(other);
            FrameArrays.Release(_buffer);
            (_buffer, _from, _to) = (other, 0, held);
        }
        else if (_from > 0)
        {
            _buffer.AsSpan(_from, held).CopyTo(_buffer);
            (_from, _to) = (0, held);
        }

        return endsWithFrame ? _buffer.AsMemory(_to..needed) : _buffer.AsMemory(_to);
    }

    /// <summary>Records that bytes were received. Returns false if a frame exceeds the maximum length.</summary>
    public bool TryTake(int bytes)
    {
        _to += bytes;
        for (var at = _from; _to - at >= HeaderBytes;)
        {
            var length = BinaryPrimitives.ReadUInt32LittleEndian(_buffer.AsSpan(at));
            if (length > (uint)maxFrameBytes)
            {
                return false;
            }

            at += (int)Math.Min(HeaderBytes + length, (uint)(_to - at));
        }

        return true;
    }

    /// <summary>The next whole frame, copied; null when there is none.</summary>
    public ByteString? Next()
    {
        if (!HasFrame)
        {
            return null;
        }

        var length = (int)NextLength;
        var frame = ByteString.CopyFrom(_buffer.AsSpan(_from + HeaderBytes, length));
        _from += HeaderBytes + length;
        return frame;
    }
}

/// <summary>Collects frames for sending.</summary>
internal sealed class FrameBuffer
{
    private const int MinBytes = 1 << 10;

    private byte[] _buffer = [];

    public int Length { get; private set; }

    /// <summary>Valid until the next call of <see cref="Add"/> or <see cref="Clear"/>.</summary>
    public Memory<byte> Written => _buffer.AsMemory(0, Length);

    public void Add(ByteString frame)
    {
        var needed = Length + FrameReader.HeaderBytes + frame.Length;
        if (needed > _buffer.Length)
        {
            var larger = FrameArrays.Take(Math.Max(MinBytes, Math.Max(needed, 2 * _buffer.Length)));
            Written.CopyTo(larger);
            FrameArrays.Release(_buffer);
            _buffer = larger;
        }

        BinaryPrimitives.WriteInt32LittleEndian(_buffer.AsSpan(Length), frame.Length);
        frame.Span.CopyTo(_buffer.AsSpan(Length + FrameReader.HeaderBytes));
        Length = needed;
    }

    public void Clear()
    {
        Length = 0;
        if (_buffer.Length > FrameArrays.SmallBytes)
        {
            FrameArrays.Release(_buffer);
            _buffer = [];
        }
    }
}

/// <summary>
/// The arrays of <see cref="FrameReader"/> and <see cref="FrameBuffer"/>. Large ones come from the shared pool, because
/// each new one would go to the large object heap. Frames are always copied in and out, so no message refers to these
/// arrays. A connection that closes releases nothing, because the socket may still be using its arrays.
/// </summary>
file static class FrameArrays
{
    /// <summary>Arrays up to this length are cheap to allocate and to keep.</summary>
    public const int SmallBytes = 64 << 10;

    /// <summary>Longer arrays are rare, and the pool would keep one of each size for each thread.</summary>
    private const int MaxPooledBytes = 2 << 20;

    /// <summary>An array of at least that length, with arbitrary content.</summary>
    public static byte[] Take(int length) => IsPooled(length) ? ArrayPool<byte>.Shared.Rent(length) : new byte[length];

    /// <summary>Gives up an array from <see cref="Take"/> that nothing uses any more.</summary>
    public static void Release(byte[] array)
    {
        if (IsPooled(array.Length))
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }

    private static bool IsPooled(int length) => length is > SmallBytes and <= MaxPooledBytes;
}
