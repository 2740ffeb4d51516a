using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>The invariants of every Paxos acceptor (Paxos Made Simple, section 2.2).</summary>
internal static class AcceptorRules
{
    /// <summary>The log message for <see cref="ContradictsDecision"/>, with the sender, slot and ballot.</summary>
    public const string Contradiction =
        "Refused a vote: {0} proposed another batch for the decided slot {1} in ballot {2}";

    /// <summary>Call this before the promise changes.</summary>
    public static void CheckPromise(Ballot promised, Ballot next)
    {
        if (next < promised)
        {
            throw new InvariantException("a promise never decreases", $"it would fall from {promised} to {next}");
        }
    }

    /// <summary>Call this when a replica whose acceptor is in the same actor has won phase 1.</summary>
    public static void CheckLeader(Ballot promised, Ballot won)
    {
        if (won != promised)
        {
            throw new InvariantException("a replica leads only in the ballot that it has promised",
                $"it would lead in {won} after promising {promised}");
        }
    }

    /// <summary>Call this before the vote is written to the log.</summary>
    public static void CheckVote(LogStore log, Ballot promised, LogEntry vote)
    {
        if (vote.Ballot < promised)
        {
            throw new InvariantException("an acceptor never votes below its promise",
                $"it would vote in slot {vote.Slot} with ballot {vote.Ballot} after promising {promised}");
        }

        if (log.TryGet(vote.Slot, out var present) && vote.Ballot < present.Ballot)
        {
            throw new InvariantException("a vote is replaced only under an equal or higher ballot",
                $"ballot {vote.Ballot} would replace {present.Ballot} in slot {vote.Slot}");
        }

        if (ContradictsDecision(log, vote))
        {
            throw new InvariantException("a decided slot never changes",
                $"ballot {vote.Ballot} would put another batch into slot {vote.Slot}");
        }
    }

    /// <summary>Whether the log has another batch as decided in that slot. No correct leader proposes this.</summary>
    public static bool ContradictsDecision(LogStore log, LogEntry proposal) => proposal.Slot <= log.Decided
        && log.TryGet(proposal.Slot, out var decided) && !decided.Batch.ContentEquals(proposal.Batch);
}
