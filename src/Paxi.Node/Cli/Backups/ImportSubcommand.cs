using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Client.WatchesAndLeases;
using Paxi.Node.Cli.Store;
using Paxi.Node.Common;
using Paxi.Node.Export;

namespace Paxi.Node.Cli.Backups;

/// <summary><c>paxi import</c>: writes the keys of an export file to the cluster.</summary>
internal static class ImportSubcommand
{
    public static Subcommand Create(CliContext context)
    {
        var file = Inputs.Text("FILE",
            "a file from paxi export, or a snapshot of a Paxi cluster from etcdctl snapshot save; "
            + "it may be gzipped; - reads standard input");
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "import", HelpGroup.Store, "Import the keys of an export file", "paxi import keys.jsonl")
        {
            Notes =
            [
                "The whole file is verified before anything is written. Its keys overwrite existing keys with the same "
                + "names. Other keys are kept.",
                "Keys that had a lease are skipped, because no client would renew it. A lock that is held or has been "
                + "used since is not changed. The import is not atomic; after a failure, run it again.",
                "In a new cluster without keys, revisions and fencing tokens are first raised as in a restore.",
                "Exit status: 0 success, 1 failed, 2 the file is truncated or damaged, 3 unknown whether the last keys "
                + "were written.",
            ],
        };
        subcommand.Add(file);
        common.AddTo(subcommand);
        subcommand.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            try
            {
                using var source = await Files.LoadAsync(() => ExportSource.Open(path, context.Input), cancellation);
                var summary = await Files.LoadAsync(source.Check, cancellation);
                return await StoreCall.RunAsync(
                    context, common, parsed, cluster,
                    call => ImportAsync(context, cluster, call, source, summary, cancellation), cancellation);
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
        CancellationToken cancellation)
    {
        var written = 0L;
        LockImport? locks = null;
        RestorePreparation? preparation = null;
        var markers = new JournalMarkers(context, call, cancellation);
        try
        {
            var protocol = await ClusterProtocol.AskAsync(call, cluster, cancellation);
            var hasNoOrder = !protocol.HasTotalOrder;
            if (hasNoOrder && source.Needs.WhyTotalOrder is { } excess)
            {
                return call.NotDone(Outcome.Failed, "failed, without effect", excess);
            }

            preparation = new RestorePreparation(context, cluster, protocol, summary, source.Needs);
            locks = new LockImport(
                command => call.Client.SendAsync(command with { Timeout = call.Timeout }, cancellation),
                await preparation.BeforeImportAsync(call, cancellation));
            if (!hasNoOrder && await markers.SetAsync(source.Needs) is { } unmarked)
            {
                throw StoreClient.Fault(unmarked);
            }

            // Without a total order, a transaction takes four rounds, and cannot span placement rules.
            var keysInCommand = hasNoOrder ? 1 : ExportSubcommands.KeysOfBatch;
            bool IsOffset(ExportedKey entry) => !hasNoOrder && OffsetImport.Takes(entry) && !LockImport.Takes(entry);
            var entries = source.Entries().Where(static entry => !entry.IsLeased);
            var keysAtOnce = protocol.KeysAtOnce(ExportSubcommands.KeysOfBatch);
            foreach (var batch in ExportSubcommands.Batches(entries, keysAtOnce))
            {
                var skipped = locks.Skipped;
                Task[] writes =
                [
                    .. batch.Where(entry => !LockImport.Takes(entry) && !IsOffset(entry))
                        .Select(static entry => new Put(entry.Key, entry.Value)).Chunk(keysInCommand)
                        .Select(puts => call.DoAsync<ConditionalResult>(new Conditional([], puts, []))),
                    .. batch.Where(LockImport.Takes).Select(entry => WriteLockAsync(locks, entry)),
                    .. batch.Where(IsOffset).Select(entry =>
                        call.DoAsync<ConditionalResult>(OffsetImport.CommandFor(entry, DateTimeOffset.UtcNow))),
                ];
                var all = Task.WhenAll(writes);
                await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!writes.All(IsDenied))
                {
                    preparation.PrintWarnings();
                }

                // An unknown outcome is reported before a failure.
                await (writes.FirstOrDefault(static write =>
                    write.Exception?.InnerException is PaxiUnknownOutcomeException) ?? all);
                written += batch.Length - (locks.Skipped - skipped);
            }

            preparation.PrintWarnings();
            if (await markers.RemoveAsync() is { } marked)
            {
                throw StoreClient.Fault(marked);
            }
        }
        catch (PaxiException fault)
        {
            if (fault.Reply.FailureKind != FailureKind.PermissionDenied || markers.HasWritten)
            {
                preparation?.PrintWarnings();
            }

            return Stopped(fault.Reply.Outcome, fault.Reply.Store is StoreRefusal { Fault: StoreFault.NoOrder }
                ? $"{fault.Reply.Error}; paxi restore writes such a file into any protocol"
                : fault.Reply.Error);
        }
        catch (Exception problem) when (problem is InvalidDataException or IOException)
        {
            preparation?.PrintWarnings();
            return Stopped(Outcome.Failed, $"the file was verified, but cannot be read again: {problem.Message}");
        }

        var leased = summary.Leased == 0 ? "" : $"; skipped {summary.Leased} with a lease";
        return call.Done($"imported {written}{leased}{locks.Summary}", Write);

        int Stopped(Outcome outcome, string? error) =>
            call.Stopped(outcome, written, $"{summary.Keys - summary.Leased} keys", error, Write);

        void Write(Utf8JsonWriter json)
        {
            json.WriteNumber("imported", written);
            json.WriteNumber("leased", summary.Leased);
            json.WriteNumber("locks", locks?.Skipped ?? 0);
        }
    }

    private static bool IsDenied(Task write) =>
        write.Exception?.InnerException is PaxiFailedException { FailureKind: FailureKind.PermissionDenied };

    private static async Task WriteLockAsync(LockImport locks, ExportedKey entry)
    {
        if (await locks.WriteAsync(entry) is { Outcome: not Outcome.Done } reply)
        {
            throw StoreClient.Fault(reply);
        }
    }
}
