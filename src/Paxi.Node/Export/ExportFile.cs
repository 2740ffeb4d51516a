namespace Paxi.Node.Export;

/// <summary>
/// The keys of a range at one revision, as JSON Lines. Without its last line a file is known to be cut.
/// <code>
/// {"paxi_export":1,"revision":7}
/// {"key":"a","value":"text"}
/// {"key_base64":"Yv0=","value_base64":"/w==","lease":"1f"}
/// {"end":true,"count":2}
/// </code>
/// A sealed one says <c>"checksum":"sha256"</c> in its first line; its writer appends <see cref="Padding"/> and the hash of all before.
/// </summary>
internal static class ExportFile
{
    public const int Format = 1;

    /// <summary>A file has a checksum for etcdctl when its length is that of one more than a multiple of this.</summary>
    public const int BlockBytes = 512;

    /// <summary>Keys that are of no one instant; the header has revision 0.</summary>
    public static Task<ExportSummary> WriteAsync(
        IAsyncEnumerable<ExportedKey> entries, Stream to, bool isSealed, CancellationToken cancellation) =>
        WriteAsync(entries, 0, to, isSealed, origin: null, cancellation);

    /// <param name="origin">Is called after the last key.</param>
    public static async Task<ExportSummary> WriteAsync(
        IAsyncEnumerable<ExportedKey> entries, long revision, Stream to, bool isSealed,
        Func<Task<BackupOrigin?>>? origin, CancellationToken cancellation)
    {
        var file = new ExportWriter(to, revision, isSealed);
        await foreach (var entry in entries.WithCancellation(cancellation))
        {
            await file.AddAsync(entry.Key, entry.Value, entry.Lease, cancellation);
        }

        return await file.EndAsync(origin is null ? null : await origin(), cancellation);
    }

    /// <summary>What stands between so many bytes and their checksum.</summary>
    public static byte[] Padding(long written) => [.. Enumerable.Repeat((byte)'\n', (int)((BlockBytes - (written % BlockBytes)) % BlockBytes))];
}

/// <param name="Keys">All in the file.</param>
/// <param name="Leased">Those of them that had a lease.</param>
internal sealed record ExportSummary(long Revision, long Keys, long Leased)
{
    /// <summary>How many were written, up to and with the last line.</summary>
    public long Bytes { get; init; }

    /// <summary>Whether a reader has found and verified one.</summary>
    public bool HasChecksum { get; init; }

    /// <summary>What a reader has found in the last line.</summary>
    public BackupOrigin? Origin { get; init; }
}
