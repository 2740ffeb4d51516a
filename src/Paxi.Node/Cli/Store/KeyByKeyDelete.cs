using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Cli;

/// <summary><c>delete --prefix</c> without a total order: a complete scan, and a delete of each key.</summary>
internal sealed class KeyByKeyDelete(CliContext context, StoreCall call)
{
    /// <summary>Each may return a previous value of 1 MiB.</summary>
    private const int DeletesAtOnce = 128;

    private long _deleted;

    /// <exception cref="PaxiException">The first page was not read, so nothing was deleted.</exception>
    public async Task<int> RunAsync(KeyRange range)
    {
        var scan = new Scan(range) { KeysOnly = true };
        var page = await call.ScanAsync(scan);
        context.Error.WriteLine("this protocol deletes the keys one by one, not atomically");
        while (true)
        {
            foreach (var entries in page.Entries.Chunk(DeletesAtOnce))
            {
                var replies = await Task.WhenAll(entries.Select(entry => call.SendAsync(new Delete(entry.Key))));
                _deleted += replies.Count(static reply => reply is { Outcome: Outcome.Done, Value: not null });
                var notDone = Array.Find(replies, static reply => reply.Outcome == Outcome.Unknown)
                    ?? Array.Find(replies, static reply => reply.Outcome == Outcome.Failed);
                if (notDone is not null)
                {
                    return Stopped(notDone.Outcome, notDone.Error);
                }
            }

            if (!page.HasMore)
            {
                return call.Done($"deleted {_deleted}", Write);
            }

            context.Error.WriteLine($"deleted {_deleted} keys so far");
            try
            {
                page = await call.ScanAsync(scan with { Range = range.After(page.Entries[^1].Key) });
            }
            catch (PaxiException fault)
            {
                return Stopped(Outcome.Failed, fault.Reply.Error);
            }
        }
    }

    private int Stopped(Outcome outcome, string? error) =>
        call.Stopped(outcome, _deleted, "the keys", $"{error}; run it again to delete the rest", Write);

    private void Write(Utf8JsonWriter json)
    {
        json.WriteNumber("revision", 0);
        json.WriteNumber("deleted", _deleted);
    }
}
