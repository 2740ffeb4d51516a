using Paxi.Actors;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Checks that an acceptor's promise never decreases, even across a restart, and that it never votes below its promise.
/// </summary>
internal sealed class PromiseCheck : Check
{
    private readonly Dictionary<(ReplicaId Replica, string Log), Ballot> _promised = [];

    public override string Name => "promises";

    public override string Source =>
        "Lamport, Paxos Made Simple (2001), section 2.2, P1a; section 2.3: an acceptor remembers across failures";

    internal override bool NeedsPaxosVotes => true;

    public override void Promised(ReplicaId replica, string log, Ballot ballot)
    {
        if (!TryRaisePromise(replica, log, ballot, out var promised))
        {
            Violate($"{replica} promises ballot {ballot}{In(log)} after it had promised {promised}");
        }
    }

    public override void Accepted(ReplicaId replica, string log, long slot, Ballot ballot, BatchView batch)
    {
        if (!TryRaisePromise(replica, log, ballot, out var promised))
        {
            Violate($"{replica} votes in slot {slot}{In(log)} for ballot {ballot} after it had promised {promised}");
        }
    }

    public override void Witnessed(ReplicaId replica, string log, long after, Ballot ballot, BatchView batch) =>
        Accepted(replica, log, after + 1, ballot, batch);

    internal override void ErasesAll(ReplicaId replica) => LostDisk(replica);

    public override void LostDisk(ReplicaId replica)
    {
        foreach (var known in _promised.Keys.Where(known => known.Replica == replica).ToArray())
        {
            _promised.Remove(known);
        }
    }

    private bool TryRaisePromise(ReplicaId replica, string log, Ballot ballot, out Ballot promised)
    {
        promised = _promised.GetValueOrDefault((replica, log));
        if (ballot > promised)
        {
            _promised[(replica, log)] = ballot;
        }

        return ballot >= promised;
    }
}
