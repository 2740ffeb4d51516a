using Paxi.Actors;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that at most one command is voted for in each slot and ballot. In a fast ballot, each acceptor may vote for
/// at most one.
/// </summary>
internal sealed class OneValuePerBallotCheck : Check
{
    private readonly Dictionary<(string Log, long Slot, Ballot Ballot, ReplicaId? Acceptor),
        (BatchView Batch, ReplicaId By)> _voted = [];
    private readonly FastBallots _fast = new();

    public override string Name => "one value per ballot";

    public override string Source => "Lamport, The Part-Time Parliament (1998), section 2.1, condition B1";

    internal override bool NeedsPaxosVotes => true;

    public override void Opened(ReplicaId replica, string log, Ballot ballot, long firstSlot) =>
        _fast.Open(log, ballot, firstSlot);

    public override void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, BatchView batch)
    {
        var key = (log, slot, ballot, _fast.Has(log, ballot, slot) ? replica : (ReplicaId?)null);
        if (!_voted.TryGetValue(key, out var first))
        {
            _voted.Add(key, (batch, replica));
        }
        else if (first.Batch != batch)
        {
            Violate(
                $"in ballot {ballot} slot {slot}{In(log)} is {first.Batch} for {first.By} and {batch} for {replica}");
        }
    }
}
