namespace Paxi.Node.Export;

/// <summary>
/// The export format: the keys of a range at one revision, as JSON Lines. A file without the last line is truncated.
/// <code>
/// {"paxi_export":1,"revision":7}
/// {"key":"a","value":"text"}
/// {"key_base64":"Yv0=","value_base64":"/w==","lease":"1f","ttl":60}
/// {"end":true,"count":2}
/// </code>
/// A sealed file has <c>"checksum":"sha256"</c> in its first line, and ends with <see cref="Padding"/> and its hash.
/// With revision 0, the last line has <c>"whole_transactions":true</c> if the file splits no transaction, and also
/// <c>"one_instant":true</c> if it shows all keys at the same instant.
/// </summary>
internal static class ExportFile
{
    public const int Format = 1;

    /// <summary>The field that orders the keys in the queue of a lock.</summary>
    public const string CreateRevision = "create_revision";

    public const string WholeTransactions = "whole_transactions";

    public const string OneInstant = "one_instant";

    /// <summary>etcdctl finds a checksum only if the bytes before it are a multiple of this size.</summary>
    public const int BlockBytes = 512;

    /// <summary>Writes keys that were not read at a single revision. The header then has revision 0.</summary>
    public static Task<ExportSummary> WriteAsync(
        IAsyncEnumerable<ExportedKey> entries, Stream to, bool isSealed, CancellationToken cancellation) =>
        WriteAsync(entries, 0, to, isSealed, origin: null, limits: null, cancellation);

    /// <param name="origin">Is called after the last key.</param>
    public static async Task<ExportSummary> WriteAsync(
        IAsyncEnumerable<ExportedKey> entries, long revision, Stream to, bool isSealed,
        Func<Task<BackupOrigin?>>? origin, BackupLimits? limits, CancellationToken cancellation)
    {
        var file = new ExportWriter(to, revision, isSealed);
        await foreach (var entry in entries.WithCancellation(cancellation))
        {
            await file.AddAsync(entry.Key, entry.Value, entry.Lease, entry.CreateRevision, cancellation);
        }

        return await file.EndAsync(origin is null ? null : await origin(), limits, cancellation);
    }

    /// <summary>The newlines between content of that length and its checksum.</summary>
    public static byte[] Padding(long written) => [.. Enumerable.Repeat((byte)'\n', (int)((BlockBytes - (written % BlockBytes)) % BlockBytes))];
}

/// <param name="Keys">The number of keys in the file.</param>
/// <param name="Leased">The number of keys that had a lease.</param>
internal sealed record ExportSummary(long Revision, long Keys, long Leased)
{
    /// <summary>The number of keys with <see cref="ExportedKey.LacksTimeToLive"/>.</summary>
    public long WithoutTimeToLive { get; init; }

    /// <summary>The number of bytes written, including the last line.</summary>
    public long Bytes { get; init; }

    /// <summary>Whether the file is known to have each transaction whole or not at all.</summary>
    public bool HasWholeTransactions { get => field || Revision > 0; init; }

    /// <summary>Whether the file is known to show all its keys at the same instant.</summary>
    public bool IsOneInstant { get => field || Revision > 0; init; }

    /// <summary>Whether a reader has found and verified a checksum.</summary>
    public bool HasChecksum { get; init; }

    /// <summary>The metadata that a reader has found in the last line.</summary>
    public BackupOrigin? Origin { get; init; }

    /// <summary>The limits that a reader has found in the last line.</summary>
    public BackupLimits? Limits { get; init; }
}
