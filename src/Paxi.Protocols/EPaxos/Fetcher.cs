using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>Gets the commits that this replica has missed, from one peer at a time, and hands out its own.</summary>
internal sealed class Fetcher(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Outbox outbox, Committer committer, ITimeProvider clock)
{
    /// <summary>An answer has so many chunks' worth of commits, and no more than an envelope takes; or a single one.</summary>
    private const int Chunks = 8;

    private readonly Random _random = context.Random("fetches");

    /// <summary>When the question left that has brought nothing so far.</summary>
    private TimeSpan? _askedAt;

    /// <summary>
    /// What the peer had a beat ago is not on its way any more, nor is what it has committed itself: that left before
    /// the beat.
    /// </summary>
    public void On(Beat beat, Beat? before)
    {
        if (!table.Committed.Covers((before ?? beat).Committed) || beat.Committed[beat.From] > table[beat.From].Committed)
        {
            Ask(beat.From);
        }
    }

    /// <summary>After a question in vain chance decides, or a peer that cannot help might come first for ever.</summary>
    public void Ask(ReplicaId peer)
    {
        if (_askedAt is not { } askedAt
            || (clock.MonotonicClock - context.Saturation.TimeoutStart(askedAt) >= options.RetransmitInterval
                && _random.Next(2) == 0))
        {
            _askedAt = clock.MonotonicClock;
            context.Links.Send(peer, new Fetch(context.Self, table.Committed));
        }
    }

    public void On(Fetch message)
    {
        // By their clocks, so that the asker can execute them as they come.
        var next = new PriorityQueue<InstanceState, (long, Instance)>();
        void Offer(Column column, long index)
        {
            if (column[index] is { IsCommitted: true } state)
            {
                next.Enqueue(state, (state.Value?.Clock ?? 0, state.Id));
            }
        }

        foreach (var column in table.Columns)
        {
            Offer(column, message.Committed[column.Owner] + 1);
        }

        var commits = new List<Commit>();
        var room = Math.Min(Chunks * options.Snapshots.ChunkBytes, LinksActor.MaxEnvelopeBytes);
        while (next.TryPeek(out var state, out _) && ((room -= state.Size + state.Dependencies.Size) >= 0 || commits.Count == 0))
        {
            commits.Add(next.Dequeue().ToCommit(context.Self));
            Offer(table[state.Id.Owner], state.Id.Index + 1);
        }

        var gone = message.Committed.Covers(table.Gone) ? Frontier.Empty : table.Gone;
        outbox.Send(message.From, new Fetched(context.Self, commits, HasMore: next.Count > 0, gone));
        if (next.Count > 0)
        {
            context.Role(EPaxosProtocol.Learner).Tell(new PeerCatchesUp());
        }
    }

    public void On(Fetched answer)
    {
        var before = table.Committed;
        foreach (var commit in answer.Commits)
        {
            _ = committer.TryTake(commit);
        }

        if (!table.Committed.Covers(answer.Gone))
        {
            context.Role(EPaxosProtocol.Learner).Tell(new SnapshotNeeded(answer.From, answer.Gone));
        }
        else if (!before.Covers(table.Committed))
        {
            _askedAt = null;
            if (answer.HasMore)
            {
                Ask(answer.From);
            }
        }
    }
}
