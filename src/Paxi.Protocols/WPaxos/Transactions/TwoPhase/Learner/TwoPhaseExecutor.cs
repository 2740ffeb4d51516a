using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Applies the slots of a two-phase commit. A hold is its prepare record, and a release applies that. An object's tie
/// is the hold or commit in its last slot, which locks the object.
/// </summary>
/// <param name="complete">Called when the slot has taken effect.</param>
internal sealed class TwoPhaseExecutor(ObjectStates states, Action<Proposal> complete)
{
    /// <summary>Whether a slot with this share may be the next one of an object with this tie.</summary>
    public static bool MayFollow(Share? tie, Share? share) => tie is { Kind: ShareKind.Hold }
        ? share?.Kind is ShareKind.Release or ShareKind.Abandon && share.Id == tie.Id
        : tie is not null || share?.Kind != ShareKind.Release;

    /// <exception cref="InvariantException">The slot may not follow the tie.</exception>
    public static void CheckOrder(Share? tie, Proposal next)
    {
        if (!MayFollow(tie, next.Share))
        {
            throw new InvariantException(
                tie is null ? "only a held object is released" : "the slot after a hold ends that transaction",
                $"slot {next.Place.Slot} of object {next.Place.Object} breaks that order");
        }
    }

    /// <param name="record">The proposal's share.</param>
    /// <param name="tie">The object's tie before the slot.</param>
    /// <returns>The object's tie after the slot.</returns>
    public Share? Execute(Proposal proposal, Share record, Share? tie, ResultBlocks? results)
    {
        switch (record.Kind)
        {
            case ShareKind.Commit:
                Commit(proposal, record, results);
                return record.Of(ShareKind.Commit);
            case ShareKind.Release:
                Release(proposal, tie!);
                return null;
            default:
                complete(proposal);
                return record.Ties ? record : null;
        }
    }

    private void Commit(Proposal proposal, Share commit, ResultBlocks? results)
    {
        if (commit.HasChanges)
        {
            states.ApplyChanges(proposal.Place.Object, commit);
            complete(proposal);
        }
        else
        {
            ExecuteForOneObject(proposal, commit, proposal.Batch, results);
        }
    }

    private void Release(Proposal proposal, Share hold)
    {
        if (hold.HasChanges)
        {
            states.ApplyChanges(proposal.Place.Object, hold);
        }
        else if (!hold.IsBrief)
        {
            ExecuteForOneObject(proposal, hold, hold.Command, results: null);
            return;
        }
        else if (hold.States is [var after])
        {
            states.ReadObject(proposal.Place.Object, after);
        }

        complete(proposal);
    }

    /// <summary>
    /// Applies the transaction to this object only. The other objects temporarily get their states from before the
    /// transaction, and are restored afterwards. Each of them does the same in its own slot, with the same outcome.
    /// </summary>
    private void ExecuteForOneObject(Proposal proposal, Share share, Batch command, ResultBlocks? results)
    {
        var own = proposal.Place.Object;
        var objects = share.Objects();
        var savedStates = Array.ConvertAll(objects, key => key == own ? default : states.CopyOf(key));
        Replace(objects, share.States, except: own);
        states.Execute(objects, command, results);
        complete(proposal);
        Replace(objects, savedStates, except: own);
    }

    private void Replace(ObjectKey[] objects, IReadOnlyList<ReadOnlyMemory<byte>> replacements, ObjectKey except)
    {
        for (var index = 0; index < objects.Length; index++)
        {
            if (objects[index] != except)
            {
                states.ReadObject(objects[index], replacements[index]);
            }
        }
    }
}
