using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Applies a decided slot to an object, including the slots of transactions, which have a <see cref="Share"/>. A part
/// takes effect at once, and leaves a receipt ("Transactions" in TransactionMessages.cs). A hold is the prepare record of a
/// two-phase commit, and a release applies it. An object's tie is the hold or commit in its last slot, which locks the
/// object (TwoPhaseCommit.cs).
/// </summary>
/// <param name="complete">Called when the slot has taken effect.</param>
internal sealed class SlotExecutor(ObjectStates states, Receipts receipts, Action<Proposal> complete)
{
    /// <summary>Whether a slot with this share may be the next one of an object with this tie.</summary>
    public static bool MayFollow(Share? tie, Share? share) => tie is { Kind: ShareKind.Hold }
        ? share?.Kind is ShareKind.Release or ShareKind.Abandon && share.Id == tie.Id
        : tie is not null || share?.Kind != ShareKind.Release;

    /// <param name="tie">The object's tie before the slot.</param>
    /// <returns>The object's tie after the slot.</returns>
    public Share? Execute(Proposal proposal, Share? tie, ResultBlocks? results)
    {
        var (key, share) = (proposal.Place.Object, proposal.Share);
        if (!MayFollow(tie, share))
        {
            throw new InvariantException(
                tie is null ? "only a held object is released" : "the slot after a hold ends that transaction",
                $"slot {proposal.Place.Slot} of object {key} breaks that order");
        }

        switch (share?.Kind)
        {
            case ShareKind.Part or ShareKind.Cleanup:
                ApplyChanges(key, share);
                receipts.Apply(proposal.Place, share);
                break;
            case ShareKind.Commit when share.HasChanges:
                ApplyChanges(key, share);
                complete(proposal);
                return share.Of(ShareKind.Commit);
            case ShareKind.Release when tie!.HasChanges:
                ApplyChanges(key, tie);
                break;
            case ShareKind.Commit:
                ExecuteForOneObject(proposal, share, proposal.Batch, results);
                return share.Of(ShareKind.Commit);
            case ShareKind.Release when !tie.IsBrief:
                ExecuteForOneObject(proposal, tie, tie.Command, results: null);
                return null;
            case ShareKind.Release when tie.States is [var after]:
                states.ReadObject(key, after);
                break;
            case ShareKind.Refusal:
                states.Refuse(key, proposal.Batch, share.States[0].Span, results);
                break;
            case null when (proposal.Stamp?.Epoch ?? 0) < states.TrimmedIn(key):
                // This vote predates a trim of sessions, and may repeat commands that the key has forgotten.
                break;
            case null when proposal.Stamp is { Retired.Count: > 0 } trim:
                states.TrimSessions(key, trim.Retired, trim.Epoch);
                break;
            case null:
                states.Execute([key], proposal.Batch, results);
                break;
            default:
                break;
        }

        complete(proposal);
        return share is { Ties: true } ? share : null;
    }

    public ReadOnlyMemory<byte> StateOf(ObjectKey key)
    {
        var writer = new WireWriter();
        states.WriteObject(key, writer.Buffer);
        return writer.WrittenMemory;
    }

    public void Replace(ObjectKey[] objects, IReadOnlyList<ReadOnlyMemory<byte>> others, ObjectKey? except = null)
    {
        for (var index = 0; index < objects.Length; index++)
        {
            if (objects[index] != except)
            {
                states.ReadObject(objects[index], others[index]);
            }
        }
    }

    private void ApplyChanges(ObjectKey key, Share share)
    {
        foreach (var change in share.States)
        {
            states.ApplyChange(key, change);
        }
    }

    /// <summary>
    /// Applies the transaction to this object only. The other objects temporarily get their states from before the
    /// transaction, and are restored afterwards. Each of them does the same in its own slot, with the same outcome.
    /// </summary>
    private void ExecuteForOneObject(Proposal proposal, Share share, Batch command, ResultBlocks? results)
    {
        var objects = share.Objects();
        var savedStates = Array.ConvertAll(objects, key => key == proposal.Place.Object ? default : StateOf(key));
        Replace(objects, share.States, except: proposal.Place.Object);
        states.Execute(objects, command, results);
        complete(proposal);
        Replace(objects, savedStates, except: proposal.Place.Object);
    }
}
