using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary><c>watch</c> and <c>compact</c>.</summary>
internal static class RevisionSubcommands
{
    public static Subcommand Watch(CliContext context)
    {
        var key = Inputs.Key();
        var prefix = StoreInputs.Flag("--prefix", "watch all keys with the prefix KEY, which may be empty ('')");
        var from = StoreInputs.Number(
            "--from", "R", "start with the changes of this revision (default: the next revision)");
        var limit = StoreInputs.Number("--limit", "N", "exit after this many changes");
        var common = new CommonOptions("how long to wait for the watch to start, in seconds (default: 10)");
        var subcommand = new Subcommand(
            "watch", HelpGroup.Store, "Print changes as they happen", "paxi watch jobs/ --prefix")
        {
            Notes =
            [
                "Each change is one tab-separated line: the revision, put or delete, the key and the value. "
                + "With --json, each line is an object.",
                "With a total order, as in paxos, the watch prints every change in one order. In wpaxos, each key has "
                + "its own revisions and its own order, and changes can be skipped. There, --from cannot be used with "
                + "--prefix, and starts with the key's current state.",
                "The watch resumes after an outage. Its start and any gaps are reported on standard error.",
                "Exit status: 0 --limit was reached; 1 the watch was refused, its revision was compacted, "
                + "or the store was reset; 3 it did not start in time, or the cluster was replaced; 130 Ctrl-C.",
            ],
        };
        subcommand.Add(key);
        subcommand.Add(Inputs.Escaped());
        common.AddTo(subcommand, prefix, from, limit);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => StoreCall.RunAsync(
            context, common, parsed, cluster,
            call => WatchAsync(
                context, call, StoreInputs.Range(parsed.GetRequiredValue(key), parsed.GetValue(prefix)),
                parsed.GetValue(from) ?? 0,
                parsed.GetValue(limit) ?? long.MaxValue, cancellation),
            cancellation));
        return subcommand;
    }

    public static Subcommand Compact(CliContext context)
    {
        var revision = StoreInputs.Revision("the oldest revision to keep for reads and watches");
        var common = new CommonOptions();
        var subcommand = new Subcommand(
            "compact", HelpGroup.Store, "Discard the history before a revision", "paxi compact 1000")
        {
            Notes =
            [
                "The protocol must have a total order, as paxos and raft do. In wpaxos, paxi retention limits the old "
                + "versions.",
                "The store also compacts automatically when its history is full. Current values do not change.",
                StoreSubcommands.Outcomes,
            ],
        };
        subcommand.Add(revision);
        common.AddTo(subcommand);
        subcommand.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => StoreCall.RunAsync(
            context, common, parsed, cluster,
            async call =>
            {
                await Task.Delay(Paxi.Actors.Store.Compact.Grace, CancellationToken.None);
                var result = await call.DoAsync<StoreResult>(new Compact(parsed.GetValue(revision)));
                return call.Done("ok", json => json.WriteNumber("revision", result.Revision));
            },
            cancellation));
        return subcommand;
    }

    private static async Task<int> WatchAsync(
        CliContext context, StoreCall call, KeyRange range, long from, long left, CancellationToken cancellation)
    {
        // Empty batches provide a chance to notice that the reader of a pipe has exited.
        var options = new WatchOptions { FromRevision = from, ProgressInterval = TimeSpan.FromSeconds(1) };
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(call.Timeout ?? TimeSpan.FromSeconds(10));
        try
        {
            await using var batches = call.Client.WatchBatchesAsync(range, options, deadline.Token)
                .GetAsyncEnumerator(deadline.Token);
            await batches.MoveNextAsync();
            deadline.CancelAfter(Timeout.InfiniteTimeSpan);
            context.Error.WriteLine(from == 0 && batches.Current.Revision <= 0
                ? "watching; each key has its own revisions"
                : $"watching from revision {Math.Max(from, batches.Current.Revision + 1)}");
            var wasStale = false;
            while (left > 0 && !Posix.HasOutputEnded() && await batches.MoveNextAsync())
            {
                var changes = batches.Current.Changes.Take((int)Math.Min(left, int.MaxValue)).ToArray();
                left -= changes.Length;
                if (batches.Current.HasGap)
                {
                    context.Error.WriteLine("gap: the watch was interrupted; the newest state of changed keys follows");
                }

                if (batches.Current.IsStale != wasStale)
                {
                    wasStale = !wasStale;
                    context.Error.WriteLine(wasStale
                        ? "stale: the watch has no contact with a quorum, so changes may arrive late"
                        : "the watch is in contact with a quorum again");
                }

                Print(context, changes, call.IsJson);
                if (context.TakeUnprinted() is { } problem)
                {
                    return call.NotDone(Outcome.Failed, "ended", $"the output could not be written: {problem}");
                }
            }

            return ExitStatus.Good;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return call.NotDone(Outcome.Unknown, "not answered", "the watch did not start in time");
        }
    }

    private static void Print(CliContext context, KeyChange[] changes, bool isJson)
    {
        using var lines = new StringWriter(new StringBuilder()) { NewLine = "\n" };
        foreach (var change in changes)
        {
            var (key, revision, entry, _) = change;
            var kind = entry is null ? "delete" : "put";
            if (!isJson)
            {
                if (change.HasGap)
                {
                    context.Error.WriteLine($"gap: changes of {ValueText.Escape(key)} before {revision} were skipped");
                }

                var shown = entry is null ? "" : $"\t{ValueText.Show(entry.Value.Span)}";
                lines.WriteLine($"{revision}\t{kind}\t{ValueText.Escape(key)}{shown}");
                continue;
            }

            JsonLine.Print(lines, json =>
            {
                json.WriteNumber("revision", revision);
                json.WriteString("change", kind);
                json.WriteKey("key", key);
                if (change.HasGap)
                {
                    json.WriteBoolean("gap", true);
                }

                if (entry is not null)
                {
                    StoreCall.WriteEntry(json, entry);
                }
            });
        }

        context.Out.Write(lines.ToString());
    }
}
