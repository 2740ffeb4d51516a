using System.Text;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Reads the fields of a Protocol Buffers message, because Akka's generated classes are internal. Call
/// <see cref="Next"/> until it returns false.
/// </summary>
internal ref struct ProtoFields(ReadOnlyMemory<byte> message)
{
    private const int Varint = 0;
    private const int Fixed64 = 1;
    private const int Delimited = 2;
    private const int Fixed32 = 5;

    private WireReader _reader = new(message);

    public int Number { get; private set; }

    /// <summary>The value of a numeric field; otherwise 0.</summary>
    public ulong Value { get; private set; }

    /// <summary>The content of a length-delimited field, as a slice; otherwise empty.</summary>
    public ReadOnlyMemory<byte> Bytes { get; private set; }

    public readonly string Text => Encoding.UTF8.GetString(Bytes.Span);

    /// <summary>The bytes of a field; empty when it is not there.</summary>
    /// <inheritdoc cref="Next"/>
    public static ReadOnlyMemory<byte> Find(ReadOnlyMemory<byte> message, int number)
    {
        for (var fields = new ProtoFields(message); fields.Next();)
        {
            if (fields.Number == number)
            {
                return fields.Bytes;
            }
        }

        return default;
    }

    /// <summary>The encoded size of a length-delimited field whose number is below 16.</summary>
    public static int SizeOf(int bytes) => 1 + Google.Protobuf.CodedOutputStream.ComputeLengthSize(bytes) + bytes;

    /// <summary>Writes the tag and the length of a length-delimited field.</summary>
    public static void Begin(WireWriter writer, int number, int bytes)
    {
        writer.Byte((byte)((number << 3) | Delimited));
        writer.VarUInt((ulong)bytes);
    }

    public static void Write(WireWriter writer, int number, ReadOnlySpan<byte> bytes)
    {
        Begin(writer, number, bytes.Length);
        writer.Raw(bytes);
    }

    public static void Write(WireWriter writer, int number, string text) =>
        Write(writer, number, Encoding.UTF8.GetBytes(text));

    public static void WriteVarint(WireWriter writer, int number, ulong value)
    {
        writer.Byte((byte)((number << 3) | Varint));
        writer.VarUInt(value);
    }

    public static void WriteFixed(WireWriter writer, int number, ulong value)
    {
        writer.Byte((byte)((number << 3) | Fixed64));
        writer.UInt64(value);
    }

    /// <exception cref="WireFormatException">The message is malformed.</exception>
    public bool Next()
    {
        if (_reader.End)
        {
            return false;
        }

        var tag = _reader.VarUInt();
        var kind = (int)(tag & 7);
        Number = (int)Math.Min(tag >> 3, int.MaxValue);
        Bytes = kind == Delimited ? _reader.Raw((int)Math.Min(_reader.VarUInt(), int.MaxValue)) : default;
        Value = kind switch
        {
            Varint => _reader.VarUInt(),
            Fixed64 => _reader.UInt64(),
            Fixed32 => _reader.UInt32(),
            Delimited => 0,
            _ => throw new WireFormatException($"a field of the kind {kind}"),
        };
        return true;
    }
}
