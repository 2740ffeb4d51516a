using System.Security.Cryptography;
using Paxi.Node.Cli;
using Paxi.Node.Export;

namespace Paxi.Node.Backups;

/// <summary>Writes an <see cref="ExportFile"/> with its checksum, and only then replaces an earlier file.</summary>
internal static class BackupFile
{
    /// <param name="write">Writes a sealed export to the stream.</param>
    public static async Task<ExportSummary> WriteAsync(
        string path, Func<Stream, Task<ExportSummary>> write, CancellationToken cancellation)
    {
        using var target = await Files.LoadAsync(() => new ReplacedFile(path), cancellation);
        using var hash = SHA256.Create();
        ExportSummary summary;
        await using (var hashed = new CryptoStream(target.Stream, hash, CryptoStreamMode.Write, leaveOpen: true))
        {
            summary = await write(hashed);
            await hashed.WriteAsync(ExportFile.Padding(summary.Bytes), cancellation);
        }

        await target.Stream.WriteAsync(hash.Hash, cancellation);
        target.Commit();
        return summary;
    }

    public static string Keys(long count) => count == 1 ? "1 key" : $"{count} keys";

    /// <summary>The end of the line that reports a backup.</summary>
    public static string Leased(ExportSummary summary) =>
        summary.Leased == 0 ? "" : $"; {summary.Leased} of them with a lease, which a restore leaves out";
}
