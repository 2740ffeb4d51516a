using Paxi.Actors;

namespace Paxi.TestKit.Checks;

/// <summary>
/// In one ballot, one command at most is voted for in a slot; where the ballot is fast, one at most by each acceptor.
/// </summary>
public sealed class OneValuePerBallotCheck : Check
{
    private readonly Dictionary<(string Log, long Slot, Ballot Ballot, ReplicaId? Acceptor),
        (BatchView Batch, ReplicaId By)> _voted = [];
    private readonly FastBallots _fast = new();

    public override string Name => "one value per ballot";

    public override string Source => "Lamport, The Part-Time Parliament (1998), section 2.1, condition B1";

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
