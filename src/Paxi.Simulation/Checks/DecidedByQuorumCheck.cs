using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that a slot is decided only if a phase-2 quorum has durable votes for that command in one ballot. A fast
/// ballot needs a fast quorum.
/// </summary>
/// <param name="book">Votes count in the epoch in which the acceptor gave them.</param>
internal sealed class DecidedByQuorumCheck(EpochBook book) : Check
{
    private readonly Dictionary<(string Log, long Slot), Slot> _slots = [];
    private readonly FastBallots _fast = new();
    private readonly Dictionary<(string Log, BatchView Batch),
        List<(long Epoch, Ballot Ballot, long After, int Member)>> _witnesses = [];

    public override string Name => "decided by a quorum";

    public override string Source =>
        "Lamport, Paxos Made Simple (2001), section 2.2; Howard et al., Flexible Paxos (2016), section 4";

    internal override bool NeedsPaxosVotes => true;

    public override void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot) =>
        _fast.Open(log, ballot, firstSlot);

    public override void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, BatchView batch)
    {
        if (!_slots.TryGetValue((log, slot), out var votes))
        {
            _slots.Add((log, slot), votes = new Slot());
        }

        var epoch = book.EpochOf(replica);
        if (book.QuorumsOf(epoch, log).IndexOf(replica) is >= 0 and var member)
        {
            votes.Add(epoch, ballot, batch, member, _fast.Has(log, ballot, slot));
        }
    }

    public override void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, BatchView batch)
    {
        var epoch = book.EpochOf(replica);
        if (book.QuorumsOf(epoch, log).IndexOf(replica) is >= 0 and var member)
        {
            _witnesses.TryAdd((log, batch), []);
            _witnesses[(log, batch)].Add((epoch, ballot, after, member));
        }
    }

    public override void Decided(ReplicaId replica, string log, long slot, BatchView batch)
    {
        if (!_slots.TryGetValue((log, slot), out var votes)
            || !(votes.IsChosen(batch, book, log) || IsChosenWithWitness(votes, log, slot, batch)))
        {
            var quorum = votes?.HasFastVotes == true
                ? "phase-2 quorum (in a fast ballot: fast quorum)"
                : "phase-2 quorum";
            Violate(
                $"{replica} decides slot {slot}{In(log)} as {batch}, "
                + $"but no {quorum} has voted for it in one ballot and epoch");
        }
        else if (votes.FastChosenBeside(batch, book, log) is { } other)
        {
            // Often no replica learns of that choice, because the next ballot replaces the votes.
            Violate($"{replica} decides slot {slot}{In(log)} as {batch}, but a fast quorum has voted for {other}");
        }
    }

    /// <summary>One acceptor that stored the batch without knowing its slot may count as a vote.</summary>
    private bool IsChosenWithWitness(Slot votes, string log, long slot, BatchView batch) =>
        _witnesses.TryGetValue((log, batch), out var witnesses) && witnesses.Exists(witness => witness.After < slot
            && book.QuorumsOf(witness.Epoch, log)
                .IsPhase2Quorum(votes.For(witness.Epoch, witness.Ballot, batch).With(witness.Member)));

    private sealed class Slot
    {
        private readonly List<(long Epoch, Ballot Ballot, BatchView Batch, VoteSet Votes, bool IsFast)> _ballots = [];
        private BatchView? _chosen;

        public bool HasFastVotes => _ballots.Exists(static known => known.IsFast);

        public void Add(long epoch, Ballot ballot, BatchView batch, int member, bool isFast)
        {
            // Search backward, because a vote is nearly always for the latest ballot.
            for (var index = _ballots.Count - 1; index >= 0; index--)
            {
                var known = _ballots[index];
                if (known.Ballot == ballot && known.Epoch == epoch && known.Batch == batch)
                {
                    _ballots[index] = known with { Votes = known.Votes.With(member) };
                    return;
                }
            }

            _ballots.Add((epoch, ballot, batch, VoteSet.Empty.With(member), isFast));
        }

        public BatchView? FastChosenBeside(BatchView batch, EpochBook book, string log)
        {
            foreach (var known in _ballots)
            {
                if (known.IsFast && known.Batch != batch
                    && FastBallots.IsQuorum(book.QuorumsOf(known.Epoch, log), known.Votes))
                {
                    return known.Batch;
                }
            }

            return null;
        }

        public VoteSet For(long epoch, Ballot ballot, BatchView batch) =>
            _ballots.Find(known => known.Ballot == ballot && known.Epoch == epoch && known.Batch == batch).Votes;

        public bool IsChosen(BatchView batch, EpochBook book, string log)
        {
            if (_chosen is { } chosen)
            {
                return chosen == batch;
            }

            foreach (var known in _ballots)
            {
                if (known.Batch == batch && book.QuorumsOf(known.Epoch, log).IsPhase2Quorum(known.Votes)
                    && (!known.IsFast || FastBallots.IsQuorum(book.QuorumsOf(known.Epoch, log), known.Votes)))
                {
                    _chosen = batch;
                    return true;
                }
            }

            return false;
        }
    }
}
