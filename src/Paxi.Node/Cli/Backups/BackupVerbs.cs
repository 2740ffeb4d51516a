using System.CommandLine;
using System.CommandLine.Invocation;
using System.Text.Json;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Paxi.Node.Cli.Coordination;
using Paxi.Node.Export;

namespace Paxi.Node.Backups;

/// <summary><c>backup</c> and <c>restore</c>: an <see cref="ExportFile"/> of all keys with a checksum, from and into any protocol.</summary>
internal static class BackupVerbs
{
    private const int WritesAtOnce = 256;
    private const int BytesAtOnce = 4 << 20;

    public static Verb Backup(CliContext context)
    {
        var file = Inputs.Text("FILE", "where to write, or - for standard output; a file is replaced only on success");
        var read = Inputs.Word("--read", "any", "save what one running replica holds, without a quorum");
        var data = Inputs.Word("--data", "DIR", "save what a stopped replica holds; its directory is not changed");
        var common = new CommonOptions();
        var verb = new Verb("backup", VerbGroup.Run, "Save all keys of a running deployment", "paxi backup keys.backup")
        {
            InShell = false,
            Notes =
            [
                "Writers go on meanwhile. Every write that was acknowledged before is in it, or was overwritten.",
                "It holds one instant where the store has revisions, and else each key at some instant during the backup; it says which.",
                "With --read any or --data, acknowledged writes may be missing, and --id chooses the replica.",
                "When the backup goes to standard output, the summary goes to standard error.",
                "Exit status: 0 done, 1 failed, 3 not answered in time.",
            ],
        };
        verb.Add(file);
        common.AddTo(verb, read, data);
        verb.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => parsed.GetValue(read) is null
            ? StoreCall.RunAsync(context, common, parsed, cluster,
                call => BackupAsync(call, cluster, common.IdOf(parsed), Target(parsed), cancellation), cancellation)
            : OfReplica(parsed, cancellation).FromRunningAsync(cluster, common.FirstOf(parsed, cluster)));
        var onCluster = (AsynchronousCommandLineAction)verb.Action!;
        verb.SetAction((parsed, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            if (!Files.IsStandardOutput(path is "" ? throw new UsageException("FILE must not be empty") : path))
            {
                Files.CheckPlace(path, "FILE");
            }
            else if (common.IsJson(parsed) || context.Terminal)
            {
                throw new UsageException(common.IsJson(parsed)
                    ? "--json needs a file, since the backup takes standard output"
                    : "standard output is a terminal; redirect it to a pipe or a file");
            }

            return (parsed.GetValue(read), parsed.GetValue(data)) switch
            {
                (null or "any", null) => onCluster.InvokeAsync(parsed, cancellation),
                (null, { } directory) =>
                    OfReplica(parsed, cancellation).FromDirectoryAsync(directory, common.IdOf(parsed)),
                (_, null) => throw new UsageException("--read must be any; without it, a backup reads from a quorum"),
                _ => throw new UsageException("--read is for a running replica and --data for a stopped one; give one"),
            };
        });
        return verb;

        BackupFile Target(ParseResult parsed) => new(context, parsed.GetRequiredValue(file));

        ReplicaBackup OfReplica(ParseResult parsed, CancellationToken cancellation) =>
            new(context, StoreCall.Create(context, common, parsed, cancellation), Target(parsed), cancellation);
    }

    public static Verb Restore(CliContext context)
    {
        var file = Inputs.Text(
            "FILE", "of paxi backup, export or etcdctl snapshot save, also gzipped; - is standard input");
        var overwrite = new Option<bool>("--overwrite") { Description = "also where there are keys, as after a restore that stopped" };
        var verify = new Option<bool>("--verify") { Description = "only check the file; this needs no cluster" };
        var common = new CommonOptions();
        var verb = new Verb("restore", VerbGroup.Run, "Fill a new deployment from a backup", "paxi restore keys.backup")
        {
            InShell = false,
            Notes =
            [
                "Format and checksum are checked before anything is written. Keys that had a lease are left out.",
                "With one log, revisions and fences continue above the old ones, and every running watch fails.",
                "Exit status: 0 done, 1 failed or it has keys, 2 the file is cut or damaged, 3 unknown whether the last keys were written.",
            ],
        };
        verb.Add(file);
        common.AddTo(verb, overwrite, verify);
        verb.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            try
            {
                using var source = await Files.LoadAsync(() => ExportSource.Open(path, context.Input), cancellation);
                var summary = await Files.LoadAsync(source.Check, cancellation);
                return await StoreCall.RunAsync(context, common, parsed, cluster, async call =>
                    !parsed.GetValue(overwrite) && await AnyKeyAsync(call, cluster.Settings, cancellation) is { } key
                        ? call.NotDone(Outcome.Failed, "failed, without effect",
                            $"the deployment has keys, as '{key}'; restore into a new one, or give --overwrite")
                        : await RestoreAsync(context, call, source, summary, cancellation), cancellation);
            }
            catch (Exception problem) when (problem is InvalidDataException || Files.IsOfThePath(problem))
            {
                throw ExportVerbs.Refusal("backup", path, problem);
            }
        });
        var onCluster = (AsynchronousCommandLineAction)verb.Action!;
        verb.SetAction((parsed, cancellation) => !parsed.GetValue(verify)
            ? onCluster.InvokeAsync(parsed, cancellation)
            : VerifyAsync(
                context, StoreCall.Create(context, common, parsed, cancellation), parsed.GetRequiredValue(file),
                cancellation));
        return verb;
    }

    private static async Task<int> VerifyAsync(
        CliContext context, StoreCall call, string path, CancellationToken cancellation)
    {
        ExportSummary summary;
        try
        {
            summary = await Files.LoadAsync(() => ExportSource.Verify(path, context.Input), cancellation);
        }
        catch (Exception problem) when (problem is InvalidDataException || Files.IsOfThePath(problem))
        {
            throw ExportVerbs.Refusal("backup", path, problem);
        }

        var revision = summary.Revision == 0 ? "" : $" at revision {summary.Revision}";
        var checksum = summary.HasChecksum ? "the checksum is correct" : "the file is complete, but has no checksum";
        return call.Done($"{checksum}: {Keys(summary.Keys)}{revision}{BackupFile.Leased(summary)}", json =>
        {
            json.WriteNumber("keys", summary.Keys);
            json.WriteNumber("leased", summary.Leased);
            json.WriteNumber("revision", summary.Revision);
            json.WriteBoolean("checksum", summary.HasChecksum);
        });
    }

    private static async Task<int> BackupAsync(
        StoreCall call, IClusterAccess cluster, ReplicaId? first, BackupFile target, CancellationToken cancellation)
    {
        var hasQuorum = false;
        try
        {
            using var listed = await ListUnlessScannedAsync(call, cluster.Settings, cancellation);
            hasQuorum = listed is null;
            var scan = new Scan(KeyRange.All) { Timeout = call.Timeout };
            var frozen = new FrozenDownload(cluster, call.Client, first);
            var summary = await target.WriteAsync(file => listed is null
                ? new RevisionExport(call.Client, frozen.ReadAsync, file, isSealed: true).WriteAsync(scan, cancellation)
                : ExportFile.WriteAsync(
                    listed.ReadAsync(call.Client, call.Timeout, cancellation), file, isSealed: true, cancellation),
                cancellation);
            var when = listed is null ? $"all at revision {summary.Revision}" : "each as it was at some instant during the backup";
            var line = $"saved {Keys(summary.Keys)}, {when}{BackupFile.Leased(summary)}";
            return call.Saved(line, isOutputTaken: target.Path is null, json =>
            {
                json.WriteNumber("keys", summary.Keys);
                json.WriteNumber("leased", summary.Leased);
                json.WriteBoolean("one_instant", listed is null);
                json.WriteNumber("revision", summary.Revision);
            });
        }
        catch (PaxiException fault) when (!cancellation.IsCancellationRequested && !hasQuorum)
        {
            return call.NotDone(
                fault.Reply with { Error = $"{fault.Reply.Error}; if the quorum is lost, use --read any" });
        }
        catch (Exception problem) when (Files.IsOfThePath(problem))
        {
            return call.NotDone(Outcome.Failed, "not written", $"{target}: {Files.Reason(problem)}");
        }
    }

    /// <returns>Null where the store can be scanned.</returns>
    private static async Task<ListedKeys?> ListUnlessScannedAsync(StoreCall call, PaxiSettings settings, CancellationToken cancellation)
    {
        var reply = await call.Client.SendAsync(First with { Timeout = call.Timeout }, cancellation);
        cancellation.ThrowIfCancellationRequested();
        if (reply.Store is not StoreRefusal { Fault: StoreFault.NoOrder or StoreFault.NotBegun } refusal)
        {
            return reply.Outcome switch
            {
                Outcome.Done => null,
                Outcome.Failed => throw new PaxiFailedException(reply),
                _ => throw new PaxiUnknownOutcomeException(reply),
            };
        }

        try
        {
            return await ListedKeys.FetchAsync(settings, cancellation);
        }
        catch (PaxiFailedException few) when (refusal.Fault == StoreFault.NotBegun)
        {
            throw new PaxiFailedException(reply with { Error = $"no scan: {reply.Error}; and {few.Reply.Error}" });
        }
    }

    private static Scan First => new(KeyRange.All) { Limit = 1, Mode = ReadMode.Log };

    private static async Task<string?> AnyKeyAsync(StoreCall call, PaxiSettings settings, CancellationToken cancellation)
    {
        using var listed = await ListUnlessScannedAsync(call, settings, cancellation);
        return listed is null
            ? (await call.DoAsync<ScanResult>(First)).Entries is [var first, ..] ? first.Key : null
            : (await listed.ReadAsync(call.Client, call.Timeout, cancellation).FirstOrDefaultAsync(cancellation))?.Key;
    }

    /// <summary>By plain writes, which every protocol has.</summary>
    private static async Task<int> RestoreAsync(
        CliContext context, StoreCall call, ExportSource source, ExportSummary summary, CancellationToken cancellation)
    {
        await RevisionBump.BeforeRestoreAsync(context, call, summary.Revision, cancellation);
        var written = 0L;
        try
        {
            var entries = source.Entries().Where(static entry => !entry.IsLeased);
            foreach (var batch in ExportVerbs.Batches(entries, WritesAtOnce, BytesAtOnce))
            {
                var replies = await Task.WhenAll(batch.Select(entry => RepeatedWrite.SendAsync(
                    () => call.Client.SendAsync(
                        new Set(entry.Key, entry.Value) { Timeout = call.Timeout }, cancellation),
                    cancellation)));
                written += replies.Count(static reply => reply.Outcome == Outcome.Done);
                var worst = replies.Where(static reply => reply.Outcome != Outcome.Done).MaxBy(static reply => reply.Outcome == Outcome.Unknown);
                if (worst is not null)
                {
                    return Stopped(worst.Outcome, worst.Error);
                }
            }
        }
        catch (Exception problem) when (problem is InvalidDataException or IOException)
        {
            return Stopped(Outcome.Failed, $"the file cannot be read as it was checked: {problem.Message}");
        }

        return call.Done($"restored {Keys(written)}{(summary.Leased == 0 ? "" : $"; left out {summary.Leased} with a lease")}", Write);

        int Stopped(Outcome outcome, string? error) => call.Stopped(
            outcome, written, Keys(summary.Keys - summary.Leased), $"{error}; run it again with --overwrite", Write);

        void Write(Utf8JsonWriter json)
        {
            json.WriteNumber("restored", written);
            json.WriteNumber("leased", summary.Leased);
        }
    }

    private static string Keys(long count) => BackupFile.Keys(count);
}
