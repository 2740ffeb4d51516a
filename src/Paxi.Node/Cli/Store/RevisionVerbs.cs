using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Cli.Coordination;

/// <summary><c>watch</c> and <c>compact</c>.</summary>
internal static class RevisionVerbs
{
    public static Verb Watch(CliContext context)
    {
        var key = Inputs.Key();
        var prefix = StoreInputs.Flag("--prefix", "all keys that begin with KEY, which may be ''");
        var from = StoreInputs.Number("--from", "R", "begin with the changes of this revision (default: the next one)");
        var limit = StoreInputs.Number("--limit", "N", "end after so many changes");
        var common = new CommonOptions("how long to wait for the watch to begin, in seconds (default: 10)");
        var verb = new Verb("watch", VerbGroup.Store, "Print changes as they happen", "paxi watch jobs/ --prefix")
        {
            Notes =
            [
                "A line for each change, with tabs between: the revision, put or delete, the key, the value. With --json one object a line.",
                "It waits through outages. Standard error says when it has begun, and reports any gap.",
                "Exit status: 0 after --limit, 1 refused, behind the history or the store was reset, "
                    + "3 not begun in time or the cluster was replaced, 130 ended by Ctrl-C.",
            ],
        };
        verb.Add(key);
        common.AddTo(verb, prefix, from, limit);
        verb.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => StoreCall.RunAsync(
            context, common, parsed, cluster,
            call => WatchAsync(
                context, call, StoreInputs.Range(parsed.GetRequiredValue(key), parsed.GetValue(prefix)), parsed.GetValue(from) ?? 0,
                parsed.GetValue(limit) ?? long.MaxValue, cancellation),
            cancellation));
        return verb;
    }

    public static Verb Compact(CliContext context)
    {
        var revision = StoreInputs.Revision("the first that can still be read and watched from");
        var common = new CommonOptions();
        var verb = new Verb("compact", VerbGroup.Store, "Forget the history before a revision", "paxi compact 1000")
        {
            Notes = ["The store also does so by itself when its history is full. No key changes.", StoreVerbs.Outcomes],
        };
        verb.Add(revision);
        common.AddTo(verb);
        verb.RunsOnCluster(context, common.Config, (parsed, cluster, cancellation) => StoreCall.RunAsync(
            context, common, parsed, cluster,
            async call =>
            {
                await Task.Delay(Actors.Store.Compact.Grace, CancellationToken.None);
                var result = await call.DoAsync<StoreResult>(new Compact(parsed.GetValue(revision)));
                return call.Done("ok", json => json.WriteNumber("revision", result.Revision));
            },
            cancellation));
        return verb;
    }

    private static async Task<int> WatchAsync(
        CliContext context, StoreCall call, KeyRange range, long from, long left, CancellationToken cancellation)
    {
        // Empty batches are the occasion to see that the reader of a pipe has gone.
        var options = new WatchOptions { FromRevision = from, ProgressInterval = TimeSpan.FromSeconds(1) };
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        patience.CancelAfter(call.Timeout ?? TimeSpan.FromSeconds(10));
        try
        {
            await using var batches = call.Client.WatchBatchesAsync(range, options, patience.Token)
                .GetAsyncEnumerator(patience.Token);
            await batches.MoveNextAsync();
            patience.CancelAfter(Timeout.InfiniteTimeSpan);
            context.Error.WriteLine(from == 0 && batches.Current.Revision == 0
                ? "watching; each key has its own revisions"
                : $"watching from revision {Math.Max(from, batches.Current.Revision + 1)}");
            while (left > 0 && !Posix.HasOutputEnded() && await batches.MoveNextAsync())
            {
                var changes = batches.Current.Changes.Take((int)Math.Min(left, int.MaxValue)).ToArray();
                left -= changes.Length;
                if (batches.Current.HasGap)
                {
                    context.Error.WriteLine("gap: the watch was interrupted; the newest state of changed keys follows");
                }

                Print(context, changes, call.IsJson);
                if (context.TakeUnprinted() is { } problem)
                {
                    return call.NotDone(Outcome.Failed, "ended", $"not all could be printed: {problem}");
                }
            }

            return ExitStatus.Good;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return call.NotDone(Outcome.Unknown, "not answered", "the watch did not begin in time");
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
                    context.Error.WriteLine($"gap: changes of {ValueText.Escape(key)} before {revision} are left out");
                }

                lines.WriteLine(
                    $"{revision}\t{kind}\t{ValueText.Escape(key)}{(entry is null ? "" : $"\t{ValueText.Show(entry.Value.Span)}")}");
                continue;
            }

            JsonLine.Print(lines, json =>
            {
                json.WriteNumber("revision", revision);
                json.WriteString("change", kind);
                json.WriteString("key", key);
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
