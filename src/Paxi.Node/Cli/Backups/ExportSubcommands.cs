using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary><c>export</c>, and what the subcommands that read its files share.</summary>
internal static class ExportSubcommands
{
    public static Subcommand Export(CliContext context)
    {
        var file = Inputs.OptionalText("FILE", "the file to write, or - for standard output (default: -)");
        var prefix = Inputs.Word("--prefix", "P", "export only the keys with this prefix");
        var consistency = ConsistencyOption.Create();
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "export", HelpGroup.Store, "Export the keys of one instant to a file", "paxi export keys.jsonl")
        {
            Notes =
            [
                "The format is JSON Lines: a header, one line per key, and a last line with the key count. "
                + "Clients can keep writing during the export.",
                "With wpaxos, it reads as `paxi backup` does, also with --prefix. A user who may read only some keys "
                + "needs --consistency per-key there.",
                "An existing FILE is replaced only on success. Exit status: 0 success, 1 failed, 3 timed out.",
            ],
        };
        subcommand.Add(file);
        common.AddTo(subcommand, prefix, consistency);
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

            var target = new BackupFile(context, given) { IsSealed = false };
            return StoreCall.RunAsync(context, common, parsed, cluster, call =>
            {
                var export = new QuorumBackup(context, call, cluster, target, cancellation)
                {
                    Range = KeyRange.Prefix(parsed.GetValue(prefix) ?? ""),
                    Consistency = ConsistencyOption.Read(parsed.GetValue(consistency)),
                    First = common.IdOf(parsed),
                };
                return export.RunAsync(static summary => summary.Revision > 0
                    ? $"exported {summary.Keys} at revision {summary.Revision}"
                    : $"exported {summary.Keys}, {QuorumBackup.GuaranteeOf(summary)}");
            }, cancellation);
        });
        return subcommand;
    }

    /// <summary>The error for a file that cannot be read.</summary>
    public static UsageException Refusal(string path, Exception problem) => new(
        problem is TemporaryFileException ? problem.Message
            : path.Length == 0 ? "FILE must not be empty"
            : $"{(path == "-" ? "standard input" : ValueText.Escape(path))}: {Files.Reason(problem)}");
}
