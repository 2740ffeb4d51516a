using System.Security.Cryptography;
using Paxi.Actors.Journal;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli.Backups;

/// <summary>
/// The destination of a backup: an <see cref="ExportFile"/> with its checksum, on standard output or in a file. The
/// checksum is written last, and only then is an earlier file replaced.
/// </summary>
internal sealed class BackupFile(CliContext context, string path)
{
    /// <summary>Null for standard output.</summary>
    public string? Path { get; } = Files.IsStandardOutput(path) ? null : path;

    public static string Keys(long count) => count == 1 ? "1 key" : $"{count} keys";

    /// <summary>The end of the line that reports a backup.</summary>
    public static string Leased(ExportSummary summary) =>
        summary.Leased == 0 ? "" : $"; {summary.Leased} of them with a lease, which a restore skips";

    /// <param name="write">Writes the export to the stream, with a header that announces the checksum.</param>
    public async Task<ExportSummary> WriteAsync(Func<Stream, Task<ExportSummary>> write, CancellationToken cancellation)
    {
        using var file = Path is null
            ? null
            : await Files.LoadAsync(() => new ReplacedFile(Path, FileReaders.Owner), cancellation);
        var target = file?.Stream ?? context.StrictBytes();
        using var hash = SHA256.Create();
        ExportSummary summary;
        await using (var hashed = new CryptoStream(target, hash, CryptoStreamMode.Write, leaveOpen: true))
        {
            summary = await write(hashed);
            await hashed.WriteAsync(ExportFile.Padding(summary.Bytes), cancellation);
        }

        await target.WriteAsync(hash.Hash, cancellation);
        file?.Commit();
        return summary;
    }

    public override string ToString() => Path ?? "standard output";
}
