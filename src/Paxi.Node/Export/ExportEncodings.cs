using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using Paxi.Node.Migration;

namespace Paxi.Node.Export;

/// <summary>Detects from its first bytes how an export is encoded, or that the file is of another type.</summary>
internal static class ExportEncodings
{
    public const string DamagedGzip = "its gzip data is damaged or truncated";

    private const int HeadBytes = 512;

    /// <summary>Undoes gzip and UTF-16. Disposing of the result leaves <paramref name="stored"/> open.</summary>
    /// <exception cref="InvalidDataException">It is another kind of file.</exception>
    public static Stream Decode(Stream stored)
    {
        var (head, whole) = Peek(stored, leaveOpen: true);
        if (head is [0x1F, 0x8B, ..])
        {
            try
            {
                (head, whole) = Peek(new GZipStream(whole, CompressionMode.Decompress), leaveOpen: false);
            }
            catch (InvalidDataException fault)
            {
                throw new InvalidDataException(DamagedGzip, fault);
            }
        }

        if (Foreign(head) is { } kind)
        {
            whole.Dispose();
            throw new InvalidDataException(kind);
        }

        return head switch
        {
            [0xFF, 0xFE, ..] or [(byte)'{', 0, ..] => FromUtf16(whole, bigEndian: false),
            [0xFE, 0xFF, ..] or [0, (byte)'{', ..] => FromUtf16(whole, bigEndian: true),
            _ => whole,
        };
    }

    private static string? Foreign(ReadOnlySpan<byte> head) => head switch
    {
        [0x1F, 0x8B, ..] => "it is compressed with gzip twice; decompress it once",
        [0x28, 0xB5, 0x2F, 0xFD, ..] => Compressed("zstd"),
        [0xFD, (byte)'7', (byte)'z', (byte)'X', (byte)'Z', ..] => Compressed("xz"),
        [(byte)'B', (byte)'Z', (byte)'h', ..] => Compressed("bzip2"),
        [0x04, 0x22, 0x4D, 0x18, ..] => Compressed("lz4"),
        [(byte)'P', (byte)'K', 3, 4, ..] => Archive("zip"),
        [(byte)'7', (byte)'z', 0xBC, 0xAF, ..] => Archive("7z"),
        [0xFF, 0xFE, 0, 0, ..] or [0, 0, 0xFE, 0xFF, ..] => "it is in UTF-32; save it as UTF-8",
        { Length: > 262 } when head[257..].StartsWith("ustar"u8) && head[..257].Contains((byte)0) => Archive("tar"),
        _ when BoltFile.Begins(head) => "it is an etcd snapshot, which only paxi restore reads",
        _ when string.Concat(Encoding.UTF8.GetString(head).Split())
            .StartsWith("{\"header\":{", StringComparison.Ordinal) =>
            "it is the JSON output of etcdctl, not an export of Paxi; copy the keys with etcdctl make-mirror",
        _ => null,
    };

    private static string Compressed(string program) =>
        $"it is compressed with {program}, and only gzip is read; pipe it through {program} -dc and give - as FILE";

    private static string Archive(string kind) => $"it is a {kind} archive; extract the file first";

    private static Stream FromUtf16(Stream text, bool bigEndian) => Encoding.CreateTranscodingStream(
        text, new UnicodeEncoding(bigEndian, byteOrderMark: false, throwOnInvalidBytes: true), Encoding.UTF8);

    /// <returns>The first bytes, and a stream that still begins with them.</returns>
    public static (byte[] Head, Stream Whole) Peek(Stream source, bool leaveOpen, int bytes = HeadBytes)
    {
        var reader = PipeReader.Create(
            source, new StreamPipeReaderOptions(bufferSize: 256 << 10, leaveOpen: leaveOpen));
        var read = reader.ReadAtLeastAsync(bytes).AsTask().GetAwaiter().GetResult().Buffer;
        var head = read.Slice(0, Math.Min(read.Length, bytes)).ToArray();
        reader.AdvanceTo(read.Start);
        return (head, reader.AsStream());
    }
}
