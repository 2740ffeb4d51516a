using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Simple;

namespace Paxi.Protocols.Raft;

// Raft (Ongaro and Ousterhout: In Search of an Understandable Consensus Algorithm, USENIX ATC 2014). A slot is what the
// paper calls a log index. Every message has its sender's current term.
//
//   Candidate               All voters          Leader                   Followers
//     | PreVote ---------------> |                | AppendEntries ----------> |
//     | <---------- PreVoteReply |              (sync)                      (sync)
//   (sync the next term)         |                | <------------ AppendReply |
//     | RequestVote -----------> |              a majority: commit, execute, answer
//     |                        (sync)             |
//     | <------------- VoteReply |                | InstallSnapshot --------> |   if the entries were discarded
//
// Membership changes. The log has no configuration entries. The voters agree on epochs instead (EpochMessages.cs), and
// each epoch restarts the replicas as followers. Raft needs one leader in a term, and every leader must have all
// committed entries. Both hold across epochs:
//
//   1. Within an epoch, and between neighboring epochs, any two quorums intersect, and terms, votes and logs are
//      durable. Raft's own argument applies.
//   2. The final epoch begins only when every old quorum has a member that has left the old epoch, so the old voters
//      cannot act alone any more.
//   3. In the joint epoch, each new voter asks a majority of the old voters for their last slot and their term. It is
//      synced when it has committed up to the highest of these slots and has durably adopted the highest of these
//      terms. That majority includes a holder of every entry committed in the old epoch, and a voter of every leader
//      elected there.
//   4. Every majority of the new voters has a synced member before the final epoch begins. That member votes only for a
//      candidate that has those entries. It grants a pre-vote only to a candidate whose term is at least its own, so
//      the next term is above all terms of the old epoch. Pre-vote is therefore required for safety. A transfer may
//      skip it, because it starts from the term of a leader of this epoch.

/// <summary>What a Raft replica stores besides its log.</summary>
/// <param name="Term">The highest term that it has seen.</param>
/// <param name="VotedFor">The candidate that got its vote in that term, if any.</param>
public sealed record RaftState(long Term, ReplicaId? VotedFor)
{
    /// <summary>The state that follows this one.</summary>
    /// <exception cref="InvalidOperationException">The change would violate an invariant.</exception>
    internal RaftState ChangeTo(long term, ReplicaId? votedFor)
    {
        if (term < Term)
        {
            throw new InvariantViolationException($"a term never decreases, but it would fall from {Term} to {term}.");
        }

        if (term == Term && VotedFor is not null && votedFor != VotedFor)
        {
            throw new InvariantViolationException("a replica votes once in a term, but its vote for "
                + $"{VotedFor} in term {Term} would change to {votedFor?.ToString() ?? "none"}.");
        }

        return new RaftState(term, votedFor);
    }
}

/// <summary>Would the receiver vote for the sender in the next term?</summary>
[MessageTag(43)]
internal sealed record PreVote(long Term, long LastSlot, long LastTerm) : Message;

[MessageTag(44)]
internal sealed record PreVoteReply(long Term, bool Granted) : Message;

[MessageTag(45)]
internal sealed record RequestVote(long Term, long LastSlot, long LastTerm) : Message;

[MessageTag(46)]
internal sealed record VoteReply(long Term, bool Granted) : Message;

/// <summary>The entries that follow the slot <paramref name="Previous"/>. Without entries it is a heartbeat.</summary>
/// <param name="Sequence">Rises with each message of the leader, and comes back in the reply.</param>
[MessageTag(40)]
internal sealed record AppendEntries(
    long Term, long Sequence, long Previous, long PreviousTerm, long Committed, IReadOnlyList<LogEntry> Entries)
    : Message;

/// <param name="Slot">The leader should continue after this slot. On success, the logs match up to it.</param>
[MessageTag(41)]
internal sealed record AppendReply(long Term, long Sequence, bool Success, long Slot) : Message;

/// <summary>Tells a follower to fetch everything up to this committed slot.</summary>
[MessageTag(42)]
internal sealed record InstallSnapshot(long Term, long Sequence, long Slot) : Message;
