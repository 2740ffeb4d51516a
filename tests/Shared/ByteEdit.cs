using CsCheck;

namespace Paxi.Tests;

internal enum EditKind
{
    FlipBit,
    Truncate,
    Append,
    Insert,
    Replace,

    /// <summary>Replaces a byte with 0xFF.</summary>
    Saturate,

    /// <summary>Replaces a byte with one below 24, which decoders take for a code, a count or a length.</summary>
    SmallNumber,

    /// <summary>Replaces a byte with a variable-length integer of 3 to 10 bytes.</summary>
    HugeNumber,
}

/// <summary>One change to encoded bytes. It is generated apart from them, so that both shrink.</summary>
/// <param name="Position">Taken modulo the length of the bytes.</param>
internal readonly record struct ByteEdit(EditKind Kind, int Position, byte Value)
{
    public static Gen<ByteEdit> Any { get; } = Of(Enum.GetValues<EditKind>());

    public static Gen<ByteEdit> Of(params EditKind[] kinds) => Within(1 << 20, kinds);

    /// <summary>Edits of the first <paramref name="length"/> bytes.</summary>
    public static Gen<ByteEdit> Within(int length, params EditKind[] kinds) => Gen.Select(
        Gen.OneOf(kinds), Gen.Int[0, length - 1], Gen.Byte, static (kind, at, value) => new ByteEdit(kind, at, value));

    public static byte[] Apply(byte[] bytes, IEnumerable<ByteEdit> edits) =>
        edits.Aggregate(bytes, static (edited, edit) => edit.Apply(edited));

    /// <summary>Returns an edited copy. No bytes stay no bytes.</summary>
    public byte[] Apply(byte[] bytes)
    {
        if (bytes.Length == 0)
        {
            return [];
        }

        var at = Position % bytes.Length;
        return Kind switch
        {
            EditKind.FlipBit => Replace((byte)(bytes[at] ^ (1 << (Value % 8)))),
            EditKind.Truncate => bytes[..at],
            EditKind.Append => [.. bytes, Value],
            EditKind.Insert => Replace(Value, bytes[at]),
            EditKind.Replace => Replace(Value),
            EditKind.Saturate => Replace(0xFF),
            EditKind.SmallNumber => Replace((byte)(Value % 24)),
            _ => Replace([.. Enumerable.Repeat((byte)0xFF, 2 + (Value % 8)), (byte)(Value / 2)]),
        };

        byte[] Replace(params byte[] with) => [.. bytes.AsSpan(0, at), .. with, .. bytes.AsSpan(at + 1)];
    }
}
