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
    public const int HeadBytes = 10;

    public static void Write(IBufferWriter<byte> body, JournalWrite record) =>
        Write(body, isRecord: true, record.Table, record.Key.Span, record.Value.Span);

    public static void WriteEnd(IBufferWriter<byte> body, string? problem) =>
        Write(body, isRecord: false, 0, [], Encoding.UTF8.GetBytes(problem ?? ""));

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
