using System.CommandLine;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary><c>paxi import</c>: writes the keys of an export file to the cluster.</summary>
internal static class ImportSubcommand
{
    public static Subcommand Create(CliContext context)
    {
        var file = Inputs.Text("FILE",
            "a file from paxi export, or a snapshot of a Paxi cluster from etcdctl snapshot save; "
            + "it may be gzipped; - reads standard input");
        var timeToLive = LeaseImport.CreateOption();
        var keepRevisions = new Option<bool>("--keep-revisions")
        {
            Description = "import even if the cluster's revisions or fencing tokens are lower than the file's, "
                + "and do not raise them",
        };
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "import", HelpGroup.Store, "Import the keys of an export file", "paxi import keys.jsonl")
        {
            AdministersStore = true,
            Notes =
            [
                "The whole file is verified before anything is written. Its keys overwrite existing keys with the same "
                + "names. Other keys are kept.",
                "Each lease starts again with its full TTL. A key that has another lease by now is not changed, and "
                + "neither is a lock that is held or has been used since.",
                "The import is not atomic; after a failure, run it again.",
                "In a new cluster without keys, revisions and fencing tokens are first raised as in a restore. "
                + "That needs the members permission. Any other cluster must be the one that the file came from, or "
                + "have reached the file's revisions, unless you pass --keep-revisions.",
                "Exit status: 0 success, 1 failed, 2 the file is truncated or damaged, 3 unknown whether the last keys "
                + "were written.",
            ],
        };
        subcommand.Add(file);
        common.AddTo(subcommand, timeToLive, keepRevisions);
        subcommand.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            try
            {
                var input = context.InputFor(path);
                using var source = await Files.LoadAsync(() => ExportSource.Open(path, input), cancellation);
                var summary = await Files.LoadAsync(source.Check, cancellation);
                return await StoreCall.RunAsync(
                    context, common, parsed, cluster,
                    call => ImportAsync(
                        context, cluster, call, source, summary, parsed.GetValue(timeToLive),
                        parsed.GetValue(keepRevisions), cancellation),
                    cancellation);
            }
            catch (Exception problem) when (problem is InvalidDataException || Files.IsOfThePath(problem))
            {
                throw ExportSubcommands.Refusal(path, problem);
            }
        });
        return subcommand;
    }

    private static async Task<int> ImportAsync(
        CliContext context, IClusterAccess cluster, StoreCall call, ExportSource source, ExportSummary summary,
        TimeSpan? timeToLive, bool keepsRevisions, CancellationToken cancellation)
    {
        var counts = ImportCounts.None;
        try
        {
            var protocol = await ClusterProtocol.AskAsync(call, cluster, cancellation);
            var preparation = new RestorePreparation(context, cluster, protocol, summary, source);
            preparation.CheckFile(timeToLive);
            var floor = await preparation.BeforeImportAsync(call, keepsRevisions, cancellation);
            var import = await preparation.CreateImportAsync(call, floor, timeToLive, cancellation);
            var stop = await import.RunAsync();
            counts = import.Counts;
            await preparation.FinishAsync(cancellation);
            return stop is null ? call.Done($"imported {counts.Written}{counts.Summary}", WriteCounts) : Stopped(stop);
        }
        catch (PaxiException fault)
        {
            return Stopped(fault.Reply);
        }

        int Stopped(Reply reply) =>
            call.Stopped(reply.Outcome, counts.Written, $"{summary.Keys} keys", reply.Error, WriteCounts);

        void WriteCounts(Utf8JsonWriter json) => counts.Write(json, "imported", summary);
    }
}
