using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>Answers the requests that read the log: those of lagging peers, backups and scans.</summary>
internal sealed class LogQueries(LogStore log, ReplicaContext context, LearnerFeed feed)
{
    private const int MaxChunksPerRequest = 16;

    /// <summary>Sends decided entries in chunks, or one empty chunk if the log lacks the first of them.</summary>
    public void SendEntries(CatchUp request)
    {
        var first = request.FirstSlot;
        if (first > log.Truncated)
        {
            feed.Learner.Tell(new LogAsked(first));
        }

        var hasMore = true;
        for (var left = Math.Min(request.Chunks, MaxChunksPerRequest); hasMore && left > 0; left--)
        {
            var entries = first > log.Truncated ? log.Read(first, log.Decided, LogKeeper.ChunkBytes) : [];

            // Reading a damaged entry truncates the log.
            entries = first > log.Truncated ? entries : [];
            first = entries.Count > 0 ? entries[^1].Slot + 1 : first;
            hasMore = left > 1 && entries.Count > 0 && first <= log.Decided;
            var chunk = new CatchUpEntries(context.Self, log.Truncated, log.Decided, entries) { HasMore = hasMore };
            context.Links.Send(request.From, chunk);
        }
    }

    /// <summary>Adds the keys of the entries that the learner had not executed when it added its own keys.</summary>
    public void AddUnexecutedKeys(KeysQuery query)
    {
        if (log.Truncated > query.Executed && query.Report is not { IsLocal: true })
        {
            query.Refuse("it takes in a snapshot");
        }

        for (var slot = query.Executed + 1; query is { WantsVotes: true, Refusal: null } && slot <= log.Last; slot++)
        {
            if (log.TryGet(slot, out var entry))
            {
                query.Add(entry.Batch);
            }
            else if (slot <= log.Truncated)
            {
                query.Refuse("it repairs its log");
            }
        }

        query.Needs(context.Quorums);
    }
}
