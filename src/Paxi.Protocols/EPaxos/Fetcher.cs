using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>Fetches missed commits from one peer at a time, and serves such requests (EPaxosMessages.cs).</summary>
internal sealed class Fetcher(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Outbox outbox, Committer committer, ITimeProvider clock)
{
    /// <summary>The size limit of a reply in chunks, capped at one envelope. A single commit may exceed it.</summary>
    private const int MaxChunks = 8;

    private readonly Random _random = context.Random("fetches");

    /// <summary>When the last request was sent; null if it has brought progress.</summary>
    private TimeSpan? _askedAt;

    /// <summary>
    /// Fetches if a heartbeat reveals a lost commit. A commit can no longer be in transit if the peer's previous
    /// heartbeat listed it, or if it is the peer's own, which was sent before this heartbeat.
    /// </summary>
    public void On(PeerHeartbeat heartbeat, PeerHeartbeat? before)
    {
        if (!table.Committed.Covers((before ?? heartbeat).Committed) || heartbeat.Committed[heartbeat.From] > table[heartbeat.From].Committed)
        {
            Ask(heartbeat.From);
        }
    }

    /// <summary>Requests commits. Retries are random, or a peer that cannot help might always be asked.</summary>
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
        // The commits are sorted by clock, so that the requester can execute them as they arrive.
        var next = new PriorityQueue<InstanceState, (long, Instance)>();
        void EnqueueIfCommitted(Column column, long index)
        {
            if (column[index] is { IsCommitted: true } state)
            {
                next.Enqueue(state, (state.Value?.Clock ?? 0, state.Id));
            }
        }

        foreach (var column in table.Columns)
        {
            EnqueueIfCommitted(column, message.Committed[column.Owner] + 1);
        }

        var commits = new List<Commit>();
        var room = Math.Min(MaxChunks * options.Snapshots.ChunkBytes, FrameSize.EnvelopeBytes);
        while (next.TryPeek(out var state, out _) && ((room -= state.Size + state.Dependencies.Size) >= 0 || commits.Count == 0))
        {
            commits.Add(next.Dequeue().ToCommit(context.Self));
            EnqueueIfCommitted(table[state.Id.Owner], state.Id.Index + 1);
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
