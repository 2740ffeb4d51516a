using System.CommandLine;
using System.CommandLine.Invocation;
using System.Text.Json;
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
        var file = Inputs.Text("FILE", "where to write; an earlier one is replaced only by a whole one");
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
                "Exit status: 0 done, 1 failed, 3 not answered in time.",
            ],
        };
        verb.Add(file);
        common.AddTo(verb, read, data);
        verb.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => parsed.GetValue(read) is null
            ? StoreCall.RunAsync(context, common, parsed, cluster,
                call => BackupAsync(call, cluster.Settings, parsed.GetRequiredValue(file), cancellation), cancellation)
            : OfReplica(parsed, cancellation).FromRunningAsync(cluster, common.FirstOf(parsed, cluster)));
        var onCluster = (AsynchronousCommandLineAction)verb.Action!;
        verb.SetAction((parsed, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            Files.CheckPlace(path is "" or "-" ? throw new UsageException("FILE must be the name of a file") : path, "FILE");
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

        ReplicaBackup OfReplica(ParseResult parsed, CancellationToken cancellation) => new(
            context, StoreCall.Create(context, common, parsed, cancellation),
            parsed.GetRequiredValue(file), cancellation);
    }

    public static Verb Restore(CliContext context)
    {
        var file = Inputs.Text("FILE", "of paxi backup, paxi export or etcdctl snapshot save; - is standard input");
        var overwrite = new Option<bool>("--overwrite") { Description = "also where there are keys, as after a restore that stopped" };
        var common = new CommonOptions();
        var verb = new Verb("restore", VerbGroup.Run, "Fill a new deployment from a backup", "paxi restore keys.backup")
        {
            InShell = false,
            Notes =
            [
                "Format and checksum are checked before anything is written. Keys that had a lease are left out.",
                "Exit status: 0 done, 1 failed or it has keys, 2 the file is cut or damaged, 3 unknown whether the last keys were written.",
            ],
        };
        verb.Add(file);
        common.AddTo(verb, overwrite);
        verb.RunsOnCluster(context, common.Config, async (parsed, cluster, cancellation) =>
        {
            var path = parsed.GetRequiredValue(file);
            try
            {
                await using var source = await Files.LoadAsync(() => ExportVerbs.Open(context, path), cancellation);
                var summary = await Files.LoadAsync(() => new ExportReader(source).Check(), cancellation);
                return await StoreCall.RunAsync(context, common, parsed, cluster, async call =>
                    !parsed.GetValue(overwrite) && await AnyKeyAsync(call, cluster.Settings, cancellation) is { } key
                        ? call.NotDone(Outcome.Failed, "failed, without effect",
                            $"the deployment has keys, as '{key}'; restore into a new one, or give --overwrite")
                        : await RestoreAsync(call, source, summary, cancellation), cancellation);
            }
            catch (Exception problem) when (problem is InvalidDataException || Files.IsOfThePath(problem))
            {
                throw new UsageException($"FILE must be a whole backup; {ValueText.Escape(path)}: {Files.Reason(problem)}");
            }
        });
        return verb;
    }

    private static async Task<int> BackupAsync(StoreCall call, PaxiSettings settings, string path, CancellationToken cancellation)
    {
        try
        {
            using var listed = await ListUnlessScannedAsync(call, settings, cancellation);
            var scan = new Scan(KeyRange.All) { Timeout = call.Timeout };
            var summary = await BackupFile.WriteAsync(path, file => listed is null
                ? ExportFile.WriteAsync(call.Client, scan, file, isSealed: true, cancellation)
                : ExportFile.WriteAsync(
                    listed.ReadAsync(call.Client, call.Timeout, cancellation), file, isSealed: true, cancellation),
                cancellation);
            var when = listed is null ? $"all at revision {summary.Revision}" : "each as it was at some instant during the backup";
            return call.Done($"saved {Keys(summary.Keys)}, {when}{BackupFile.Leased(summary)}", json =>
            {
                json.WriteNumber("keys", summary.Keys);
                json.WriteNumber("leased", summary.Leased);
                json.WriteBoolean("one_instant", listed is null);
                json.WriteNumber("revision", summary.Revision);
            });
        }
        catch (PaxiException fault) when (!cancellation.IsCancellationRequested)
        {
            return call.NotDone(
                fault.Reply with { Error = $"{fault.Reply.Error}; if the quorum is lost, use --read any" });
        }
        catch (Exception problem) when (Files.IsOfThePath(problem))
        {
            return call.NotDone(Outcome.Failed, "not written", $"{path}: {Files.Reason(problem)}");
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
    private static async Task<int> RestoreAsync(StoreCall call, Stream source, ExportSummary summary, CancellationToken cancellation)
    {
        var written = 0L;
        try
        {
            var entries = new ExportReader(source).Entries().Where(static entry => !entry.IsLeased);
            foreach (var batch in ExportVerbs.Batches(entries, WritesAtOnce, BytesAtOnce))
            {
                var replies = await Task.WhenAll(
                    batch.Select(entry => call.Client.SendAsync(new Set(entry.Key, entry.Value) { Timeout = call.Timeout }, cancellation)));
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
