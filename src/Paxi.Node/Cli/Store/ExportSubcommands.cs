using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli.Store;

/// <summary><c>export</c>, and what the subcommands that read its files share.</summary>
internal static class ExportSubcommands
{
    public const int KeysOfBatch = 128;
    private const int BytesOfBatch = 512 << 10;

    public static Subcommand Export(CliContext context)
    {
        var file = Inputs.OptionalText("FILE", "the file to write, or - for standard output (default: -)");
        var prefix = Inputs.Word("--prefix", "P", "export only the keys with this prefix");
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "export", HelpGroup.Store, "Export the keys of one revision to a file", "paxi export keys.jsonl")
        {
            HasTemporaryFiles = true,
            Notes =
            [
                "The format is JSON Lines: a header, one line per key, and a last line with the key count. "
                + "Clients can keep writing during the export.",
                "Protocols without a total order, such as wpaxos, have no store-wide revision, so each key is read at "
                + "a different instant.",
                "An existing FILE is replaced only on success. Exit status: 0 success, 1 failed, 3 timed out.",
            ],
        };
        subcommand.Add(file);
        common.AddTo(subcommand, prefix);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) =>
        {
            var given = parsed.GetValue(file) ?? "-";
            var path = given == "" || !Files.IsStandardOutput(given) ? given : null;
            if (path is "" || (path is null && common.IsJson(parsed)))
            {
                throw new UsageException(
                    path is null
                        ? "--json needs FILE, because the export is written to standard output"
                        : "FILE must not be empty");
            }

            if (path is not null)
            {
                Files.CheckPlace(path, "FILE");
            }

            var range = KeyRange.Prefix(parsed.GetValue(prefix) ?? "");
            return StoreCall.RunAsync(context, common, parsed, cluster, call =>
            {
                var snapshots = new RangeSnapshotDownload(cluster, call.Client, common.IdOf(parsed));
                return ExportAsync(
                    context, call, snapshots.ReadAsync, range, path, isNamed: given != "-", cancellation);
            }, cancellation);
        });
        return subcommand;
    }

    /// <summary>The error for a file that cannot be read.</summary>
    public static UsageException Refusal(string path, Exception problem) => new(
        problem is TemporaryFileException ? problem.Message
            : path.Length == 0 ? "FILE must not be empty"
            : $"{(path == "-" ? "standard input" : ValueText.Escape(path))}: {Files.Reason(problem)}");

    /// <param name="path">Null for standard output.</param>
    /// <param name="isNamed">Whether FILE was a name, such as /dev/stdout. A broken pipe is then an error.</param>
    private static async Task<int> ExportAsync(
        CliContext context, StoreCall call, RangeSnapshotSource snapshots, KeyRange range, string? path, bool isNamed,
        CancellationToken cancellation)
    {
        try
        {
            using var file = path is null ? null : await Files.LoadAsync(() => new ReplacedFile(path, FileReaders.Owner), cancellation);
            var target = file?.Stream ?? (isNamed ? context.StrictBytes() : context.Bytes);
            var summary = await new RevisionExport(call.Client, snapshots, target, isSealed: false)
                .WriteAsync(new Scan(range) { Timeout = call.Timeout }, cancellation);
            file?.Commit();
            var leased = summary.Leased == 0
                ? ""
                : $"; {summary.Leased} of them with a lease, which an import skips";
            var when = summary.Revision == 0
                ? ", each as it was at some instant during the export"
                : $" at revision {summary.Revision}";
            var line = $"exported {summary.Keys}{when}{leased}";
            return call.Saved(line, isOutputTaken: path is null, json =>
            {
                json.WriteNumber("revision", summary.Revision);
                json.WriteNumber("keys", summary.Keys);
                json.WriteNumber("leased", summary.Leased);
            });
        }
        catch (Exception problem) when (Files.IsOfThePath(problem))
        {
            return call.NotDone(Outcome.Failed, "not written", $"{path ?? "standard output"}: {Files.Reason(problem)}");
        }
    }

    /// <summary>Keeps only a key's last line in each batch, because a transaction cannot write a key twice.</summary>
    public static IEnumerable<ExportedKey[]> Batches(
        IEnumerable<ExportedKey> entries, int maxKeys = KeysOfBatch, int maxBytes = BytesOfBatch)
    {
        var batch = new OrderedDictionary<string, ExportedKey>(StringComparer.Ordinal);
        var bytes = 0;
        foreach (var entry in entries)
        {
            if (batch.Count == maxKeys || (batch.Count > 0 && bytes + entry.Value.Length > maxBytes))
            {
                yield return [.. batch.Values];
                batch.Clear();
                bytes = 0;
            }

            batch[entry.Key] = entry;
            bytes += entry.Value.Length;
        }

        if (batch.Count > 0)
        {
            yield return [.. batch.Values];
        }
    }
}
