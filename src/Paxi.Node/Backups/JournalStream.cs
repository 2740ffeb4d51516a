using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Paxi.Actors.Journal;

namespace Paxi.Node.Backups;

/// <summary>
/// The form in which <see cref="JournalEndpoint"/> sends a journal. Numbers are little-endian.
/// <code>
/// body   := record*, end
/// record := 1 u8, table u8, key length i32, value length i32, key, value
/// end    := the same with 0 u8 first; its value is empty, or says in UTF-8 why the journal is incomplete
/// </code>
/// </summary>
internal static class JournalStream
{
    private const int HeadBytes = 10;

    /// <summary>The size limit of a key or value, which is far above any record that a replica writes.</summary>
    private const int MaxBytes = 256 << 20;

    public static void Write(IBufferWriter<byte> body, JournalWrite record) =>
        Write(body, isRecord: true, record.Table, record.Key.Span, record.Value.Span);

    public static void WriteEnd(IBufferWriter<byte> body, string? problem) =>
        Write(body, isRecord: false, 0, [], Encoding.UTF8.GetBytes(problem ?? ""));

    /// <returns>Null at the end of a complete journal.</returns>
    /// <exception cref="IOException">The body is cut or malformed, or the replica reports a problem.</exception>
    public static async Task<JournalWrite?> ReadAsync(Stream body, CancellationToken cancellation)
    {
        var head = new byte[HeadBytes];
        await body.ReadExactlyAsync(head, cancellation);
        var keyLength = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(2));
        var valueLength = BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(6));
        if (head[0] > 1 || keyLength is < 0 or > MaxBytes || valueLength is < 0 or > MaxBytes)
        {
            throw new IOException("its answer is not a journal");
        }

        var bytes = new byte[keyLength + valueLength];
        await body.ReadExactlyAsync(bytes, cancellation);
        return head[0] == 1 ? JournalWrite.Put(head[1], bytes.AsMemory(0, keyLength), bytes.AsMemory(keyLength))
            : bytes.Length == 0 ? null
            : throw new IOException(Encoding.UTF8.GetString(bytes));
    }

    private static void Write(
        IBufferWriter<byte> body, bool isRecord, byte table, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var head = body.GetSpan(HeadBytes);
        (head[0], head[1]) = (isRecord ? (byte)1 : (byte)0, table);
        BinaryPrimitives.WriteInt32LittleEndian(head[2..], key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(head[6..], value.Length);
        body.Advance(HeadBytes);
        body.Write(key);
        body.Write(value);
    }
}
