using System.Security.Cryptography;
using Paxi.Actors.Journal;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>
/// The destination of a backup or an export: standard output, or a private file. A backup ends with its checksum. An
/// earlier file is replaced only when everything is written.
/// </summary>
internal sealed class BackupFile(CliContext context, string path)
{
    /// <summary>Null for standard output.</summary>
    public string? Path { get; } = Files.IsStandardOutput(path) ? null : path;

    /// <summary>True for a backup, which ends with a checksum; false for an export.</summary>
    public bool IsSealed { get; init; } = true;

    public static string Keys(long count) => count == 1 ? "1 key" : $"{count} keys";

    /// <summary>The part of the summary line that counts the keys with a lease; empty if there are none.</summary>
    public static string Leased(ExportSummary summary) =>
        (summary.Leased == 0 ? "" : $"; {summary.Leased} of them with a lease")
        + (summary.WithoutTimeToLive == 0 ? "" : $"; a restore needs --ttl for {summary.WithoutTimeToLive}");

    /// <param name="write">Writes the export to the stream.</param>
    public async Task<ExportSummary> WriteAsync(Func<Stream, Task<ExportSummary>> write, CancellationToken cancellation)
    {
        using var file = Path is null
            ? null
            : await Files.LoadAsync(() => new ReplacedFile(Path, FileReaders.Owner), cancellation);

        // A reader of `paxi export | head` may stop early.
        var target = file?.Stream ?? (IsSealed || path != "-" ? context.StrictBytes() : context.Bytes);
        var summary = IsSealed ? await WriteSealedAsync(target, write, cancellation) : await write(target);
        file?.Commit();
        return summary;
    }

    public override string ToString() => Path ?? "standard output";

    private static async Task<ExportSummary> WriteSealedAsync(
        Stream target, Func<Stream, Task<ExportSummary>> write, CancellationToken cancellation)
    {
        using var hash = SHA256.Create();
        ExportSummary summary;
        await using (var hashed = new CryptoStream(target, hash, CryptoStreamMode.Write, leaveOpen: true))
        {
            summary = await write(hashed);
            await hashed.WriteAsync(ExportFile.Padding(summary.Bytes), cancellation);
        }

        await target.WriteAsync(hash.Hash, cancellation);
        return summary;
    }
}
