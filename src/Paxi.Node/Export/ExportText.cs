using System.IO.Compression;
using Paxi.Actors.Configuration;
using Paxi.Node.Migration;

namespace Paxi.Node.Export;

/// <summary>Opens the text of a stored export, which may be compressed with gzip.</summary>
internal static class ExportText
{
    public const string DamagedGzip = "its gzip data is damaged or truncated";

    /// <summary>Enough for the signature of an etcd database.</summary>
    private const int HeadBytes = 32;

    public static bool IsGzip(ReadOnlySpan<byte> head) => head is [0x1F, 0x8B, ..];

    /// <summary>Returns the export in UTF-8. Disposing of the result leaves <paramref name="stored"/> open.</summary>
    /// <exception cref="InvalidDataException">The gzip data is damaged, or the file is an etcd snapshot.</exception>
    public static Stream Open(Stream stored)
    {
        var (head, whole) = StreamHead.Peek(stored, HeadBytes, leaveOpen: true);
        if (IsGzip(head))
        {
            try
            {
                var unzipped = new GZipStream(whole, CompressionMode.Decompress);
                (head, whole) = StreamHead.Peek(unzipped, HeadBytes, leaveOpen: false);
            }
            catch (InvalidDataException fault)
            {
                throw new InvalidDataException(DamagedGzip, fault);
            }
        }

        if (BoltFile.Begins(head))
        {
            whole.Dispose();
            throw new InvalidDataException("it is an etcd snapshot, which only paxi restore reads");
        }

        return TextFile.AsUtf8(head, whole);
    }
}
