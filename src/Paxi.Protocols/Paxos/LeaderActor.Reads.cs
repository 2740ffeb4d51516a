using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.Paxos;

/// <content>Reads without writes: a phase-2 quorum says that nobody else can have led when they came.</content>
internal sealed partial class LeaderActor
{
    private long _reads;

    private void Confirm(Leading leading, Batch reads)
    {
        leading.ProposedAt = Now;
        var slots = leading.Slots;
        var confirm = new Confirm(_self, slots.Ballot, ++leading.LastRead);
        leading.Reads.Add(new ReadRound(confirm, reads, Math.Max(slots.Decided, slots.Barrier)) { SentAt = leading.ProposedAt });
        Ask(leading, confirm);
    }

    private void OnConfirmed(Confirmed confirmed)
    {
        if (_context.Quorums.IndexOf(confirmed.From) < 0)
        {
            _refused.Add();
        }
        else if (_leading is { } leading && leading.Slots.Ballot == confirmed.Ballot
            && leading.Reads.TryCount(confirmed.Round, confirmed.From, out ReadRound? round, out _) && _context.Quorums.IsPhase2Quorum(round.Answered))
        {
            leading.Reads.End(round);
            _reads += round.Reads.Count;
            _context.Role(PaxosRoles.Learner).Tell(new ReadAt(round.Reads, round.Slot, Now + _options.ReadPatience), Self);
            Fill(leading);
        }
    }

    /// <summary>To everybody who has not answered; a thrifty leader turns to all of them, as for slots.</summary>
    private void ConfirmAgain(Leading leading)
    {
        if (leading.Reads.AskAgain(Now, _election.RetransmitTimeout).Messages is > 0 and var messages)
        {
            leading.WidenedAt = Now;
            _resent.Add(messages);
        }
    }

    /// <summary>Reads for which a leader asks whether it leads still. They are answered in any order.</summary>
    private sealed class ReadRound(Confirm confirm, Batch reads, long slot) : Round(confirm.Round, confirm)
    {
        public Batch Reads => reads;

        /// <summary>What must be executed before they are answered: everything that may have been decided when they came.</summary>
        public long Slot => slot;
    }
}
