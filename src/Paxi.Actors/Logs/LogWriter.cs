using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>Writes the changes of a <see cref="LogKeeper"/> to the journal, and tracks the pending writes.</summary>
internal sealed class LogWriter(LogStore log, ReplicaContext context, LearnerFeed feed)
{
    public int PendingWrites { get; private set; }

    public long PendingVoteBytes { get; private set; }

    public void WriteVote(LogEntry entry, object token, JournalWrite? also)
    {
        PendingVoteBytes += entry.Size;
        log.Put(entry.Slot, entry.Ballot, entry.Batch);
        var write = LogJournal.Vote(entry.Slot, entry.Ballot, log.Decided, entry.Batch);
        Persist(also is { } other ? [other, write] : [write], token);
    }

    public void OnVoteDurable(LogEntry entry)
    {
        PendingWrites--;
        PendingVoteBytes -= entry.Size;
        log.MarkDurable(entry.Slot, entry.Ballot);
    }

    /// <summary>Stores decided entries that the learner has fetched, as far as they extend the decided slots.</summary>
    public void WriteFetched(IReadOnlyList<LogEntry> entries)
    {
        var writes = new List<JournalWrite>();
        var stored = new List<LogEntry>();
        foreach (var entry in entries)
        {
            if (entry.Slot != log.Decided + 1 || !log.CanHold(entry.Slot))
            {
                continue;
            }

            // An acceptor must not report a lower ballot than it has voted in, so the slot keeps the higher one. In
            // Paxos, every ballot above the deciding one proposes the decided batch, so the batch fits both ballots.
            // That does not hold for Raft's terms, so ReplicatedLog removes conflicting entries before this call.
            var ballot = log.TryGet(entry.Slot, out var vote) ? Ballot.Max(vote.Ballot, entry.Ballot) : entry.Ballot;
            log.Put(entry.Slot, ballot, entry.Batch);
            log.AdvanceDecided();
            writes.Add(LogJournal.Vote(entry.Slot, ballot, log.Decided, entry.Batch));
            stored.Add(entry with { Ballot = ballot });
        }

        // Even an empty write is sent, so that the confirmation follows all earlier writes.
        Persist([.. writes], new Token(stored, LogWire.SizeOf(entries)));
    }

    public void WriteTruncation(long slot) => Persist(LogJournal.Truncate(slot), new Token([], 0));

    public void OnDurable(Token token)
    {
        PendingWrites--;
        foreach (var entry in token.Entries)
        {
            log.MarkDurable(entry.Slot, entry.Ballot);
        }

        if (token.FetchedBytes > 0)
        {
            feed.Learner.Tell(new LearnedKept(token.FetchedBytes));
        }
    }

    private void Persist(JournalWrite[] writes, object token)
    {
        PendingWrites++;
        context.Journal.Tell(new Persist(writes, token));
    }

    /// <summary>Identifies a write of fetched entries, or a truncation.</summary>
    /// <param name="FetchedBytes">The size of all fetched entries, including skipped ones; 0 for a truncation.</param>
    public sealed record Token(List<LogEntry> Entries, long FetchedBytes);
}
