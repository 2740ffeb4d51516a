using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The owner's part in the retirement of sessions (RetirementMessages.cs). It proposes a trim, which is a no-op whose
/// stamp lists the sessions to remove from the object.
/// </summary>
internal sealed class OwnerSweep(IOwnerHost owner)
{
    /// <summary>The stamp of the trim that waits for a slot.</summary>
    private SweepStamp? _trim;

    public void Receive(TrimSessions trim)
    {
        if (trim.Object == owner.Start.Object && owner.Slots?.Stamp is { } stamp)
        {
            _trim = stamp with { Retired = trim.Retired };
            owner.Fill();
        }
    }

    public bool TryProposeTrim(ObjectSlots slots)
    {
        if (_trim is null)
        {
            return false;
        }

        slots.Propose(slots.Next(Batch.NoOp, share: null, _trim));
        _trim = null;
        return true;
    }
}
