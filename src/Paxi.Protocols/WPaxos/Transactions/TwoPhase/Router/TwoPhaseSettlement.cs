using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>An attempt to settle a stored two-phase commit.</summary>
/// <param name="tie">The hold or commit in the last slot of the object that was found blocked.</param>
internal sealed class TwoPhaseSettlement(long number, ObjectKey found, Share tie, int failures)
    : Settlement(number, found, tie, failures)
{
    /// <summary>The settlement may need the slot that a part in doubt occupies.</summary>
    public override bool MustYieldTo(Share blocker) => blocker.Kind == ShareKind.Part;

    public override (ReplicaId Settler, ObjectKey Object)? FindSettler(TransactionRoutes routing, int tries)
    {
        if (routing.FindOtherClaimant(this, tries) is { } claimant)
        {
            return (claimant, Found);
        }

        // The replica that began the transaction may still own its objects, so it gets the first try.
        return tries == 0 && routing.FindOtherResolver(this) is { } resolver ? (resolver, Share.Primary.Object) : null;
    }
}
