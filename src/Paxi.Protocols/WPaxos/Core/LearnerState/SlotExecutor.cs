using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Applies a decided slot of any kind to its object. Most slots have a batch of commands. A transaction's slot has a
/// <see cref="Share"/> instead, with the changes of this object ("Transactions" in TransactionMessages.cs).
/// </summary>
/// <param name="complete">Called when the slot has taken effect.</param>
internal sealed class SlotExecutor(ObjectStates states, Receipts receipts, Action<Proposal> complete)
{
    private TwoPhaseExecutor TwoPhase => field ??= new(states, complete);

    /// <param name="tie">The record of a two-phase commit that locks the object before the slot; usually null.</param>
    /// <returns>The object's tie after the slot.</returns>
    public Share? Execute(Proposal proposal, Share? tie, ResultBlocks? results)
    {
        TwoPhaseExecutor.CheckOrder(tie, proposal);
        var key = proposal.Place.Object;
        switch (proposal.Share)
        {
            case null:
                ExecuteCommands(proposal, results);
                break;
            case { Kind: ShareKind.Part or ShareKind.Cleanup } part:
                states.ApplyChanges(key, part);
                receipts.Apply(proposal.Place, part);
                break;
            case { Kind: ShareKind.Refusal } refusal:
                states.Refuse(key, proposal.Batch, refusal.States[0].Span, results);
                break;
            case var record:
                return TwoPhase.Execute(proposal, record, tie, results);
        }

        complete(proposal);
        return null;
    }

    private void ExecuteCommands(Proposal proposal, ResultBlocks? results)
    {
        // A vote that predates a trim of sessions may repeat commands that the key has forgotten.
        var key = proposal.Place.Object;
        if ((proposal.Stamp?.Epoch ?? 0) < states.TrimmedIn(key))
        {
            return;
        }

        if (proposal.Stamp is { Retired.Count: > 0 } trim)
        {
            states.TrimSessions(key, trim.Retired, trim.Epoch);
        }
        else
        {
            states.Execute([key], proposal.Batch, results);
        }
    }
}
