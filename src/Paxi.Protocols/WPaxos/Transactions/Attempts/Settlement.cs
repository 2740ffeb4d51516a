using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// An attempt to complete or abandon a transaction that an earlier attempt or another replica has left unfinished. It
/// is a <see cref="PartSettlement"/> or a <see cref="TwoPhaseSettlement"/>.
/// </summary>
internal closed class Settlement : Transaction
{
    /// <param name="found">The object that was found blocked.</param>
    /// <param name="blocker">The share that blocks it.</param>
    protected Settlement(long number, ObjectKey found, Share blocker, int failures)
        : base(number, blocker.Objects(), failures)
    {
        Found = found;
        Share = blocker;
        Id = blocker.Id;
    }

    public ObjectKey Found { get; }

    /// <summary>The primary's share if it is known, and otherwise the share that was found.</summary>
    public Share Share { get; private set; }

    /// <summary>Whether the transaction still blocks its primary, with its commit or with a part in doubt.</summary>
    public bool BlocksPrimary { get; private set; }

    /// <summary>A competing settlement needs the primary too, and this one has reserved it by then.</summary>
    public override bool MayTakeInParallel => BlocksPrimary;

    /// <summary>Takes the full list of objects from the primary's share, because the other shares omit them.</summary>
    public override void AddReserved(Reserved reserved)
    {
        base.AddReserved(reserved);
        if (Reserved.Count == 1 && reserved.Blocker is { } share && share.Id == Id)
        {
            Share = share;
            Objects = share.Objects();
            BlocksPrimary = true;
        }
    }

    /// <summary>
    /// The other replica that should settle the transaction, and the object to hand to it; null to settle it here. Two
    /// replicas that did so at once would steal its objects from each other.
    /// </summary>
    /// <param name="tries">How often it has failed here, or was left to another replica.</param>
    public abstract (ReplicaId Settler, ObjectKey Object)? FindSettler(TransactionRoutes routing, int tries);
}

/// <summary>The recovery of a part in doubt.</summary>
internal sealed class PartSettlement(long number, ObjectKey found, Share part, int failures)
    : Settlement(number, found, part, failures)
{
    /// <summary>A recovery proposes only in the slots of its own parts.</summary>
    public override bool MustYieldTo(Share blocker) => false;

    /// <summary>A recovery is short, so handing it to a slower replica would only make that one hand it back.</summary>
    public override (ReplicaId Settler, ObjectKey Object)? FindSettler(TransactionRoutes routing, int tries) =>
        routing.FindOtherClaimant(this, tries) is { } claimant && routing.HasPriorityOverSelf(claimant, Found)
            ? (claimant, Found)
            : null;
}
