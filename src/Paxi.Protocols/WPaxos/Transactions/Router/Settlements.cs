using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides when and where an unfinished transaction is settled. Once the settlement has reserved its objects,
/// <see cref="PartRecovery"/> or <see cref="TwoPhaseCommit"/> finds the outcome.
/// </summary>
internal sealed class Settlements(
    RouterContext router, OwnerPool owners, RunningAttempts attempts, TransactionRoutes routing, BackOffs backOffs)
{
    public void OnBlocked(Blocked blocked)
    {
        if (owners.FindSender(blocked.Object) is not null)
        {
            Begin(blocked.Object, blocked.Share, blocked.Failures);
        }
    }

    /// <summary>Begins to settle a transaction, unless that is under way or another replica tries first.</summary>
    /// <param name="found">The object that was found blocked.</param>
    /// <param name="blocker">Its part in doubt, or the hold or commit in its last slot.</param>
    /// <param name="failures">How often the settlement has failed here, or was left to another replica.</param>
    public void Begin(ObjectKey found, Share blocker, int failures)
    {
        var underWay = attempts.All.Concat(backOffs.Settlements);
        if (underWay.Any(other => other.Id == blocker.Id && other.Objects.Contains(found)))
        {
            return;
        }

        // A settlement that only waits for a quorum keeps a short backoff.
        var mayReserve = routing.MayReserve(blocker.Objects());
        var settlement = Create(found, blocker, mayReserve ? failures : 0);
        if (settlement.FindSettler(routing, failures) is var (settler, key))
        {
            router.Replica.Links.Send(settler, new Handover(router.Self, key, owners.Table[key].Ballot));
            backOffs.Add(settlement);
        }
        else if (mayReserve)
        {
            attempts.Add(settlement);
            attempts.ReserveNext(settlement);
        }
        else
        {
            backOffs.Add(settlement);
        }
    }

    private Settlement Create(ObjectKey found, Share blocker, int failures) => blocker.Kind == ShareKind.Part
        ? new PartSettlement(attempts.NextNumber(), found, blocker, failures)
        : new TwoPhaseSettlement(attempts.NextNumber(), found, blocker, failures);
}
