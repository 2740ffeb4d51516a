using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Rebuilds objects from one journal, without a quorum, as after the loss of a zone. It restores their checkpoints, and
/// executes the votes after them as if they were decided, because the last acknowledged writes are often only votes.
/// The part of a transaction is executed only if its record is among the <see cref="SurvivingRecords"/>.
/// </summary>
/// <param name="onExecuted">Called when a slot has taken effect.</param>
internal sealed class VoteReplay(ObjectStates states, Action<Proposal>? onExecuted = null)
{
    private SlotExecutor Executor => field ??= new(states, Receipts, onExecuted ?? (static _ => { }));

    public Receipts Receipts { get; } = new();

    /// <summary>Creates empty states, for a rewrite of the journal while no role runs.</summary>
    public static ObjectStates CreateStates(ReplicaContext context) => context.ObjectStates(
        (IObjectStateMachine)context.OwnStateMachine, WPaxosOptions.Create(context.Settings).Sessions);

    /// <summary>The last slot of each object, and the transaction record that locks it, if any.</summary>
    public Dictionary<ObjectKey, (Place Place, Share? Tie)> Objects { get; } = [];

    /// <summary>The two-phase commits whose commit record was found. The caller adds the surviving records.</summary>
    public HashSet<TransactionId> Committed { get; } = [];

    public void Restore(Place place, ReadOnlyMemory<byte> checkpoint)
    {
        var (header, state) = WPaxosWire.ReadHeader(checkpoint);
        states.ReadObject(place.Object, state);
        Receipts.Replace(place.Object, header.Receipts);
        Advance(place, header.Tie);
    }

    /// <summary>Executes a slot of the executed log, unless the object's checkpoint includes it.</summary>
    public void ExecuteLogged(Proposal executed)
    {
        var (last, tie) = Objects.GetValueOrDefault(executed.Place.Object);
        if (JournalLogs.IsNext(executed.Place, last.Slot))
        {
            Advance(executed.Place, Executor.Execute(executed, tie, results: null));
        }
    }

    /// <summary>Returns false unless the vote is for the next slot of its object, and can follow the last.</summary>
    /// <param name="isCommitted">Whether a part takes effect. If it does not, its slot gets a no-op.</param>
    public bool TryExecute(Proposal vote, Func<TransactionId, bool> isCommitted)
    {
        var (last, tie) = Objects.GetValueOrDefault(vote.Place.Object);
        if (vote.Place.Slot != last.Slot + 1 || !TwoPhaseExecutor.MayFollow(tie, vote.Share))
        {
            return false;
        }

        var isAbandoned = vote.Share is { Kind: ShareKind.Part } part && !isCommitted(part.Id);
        var proposal = isAbandoned ? new Proposal(vote.Place, Batch.NoOp) : vote;
        Advance(vote.Place, Executor.Execute(proposal, tie, results: null));
        return true;
    }

    /// <summary>
    /// Applies the object's prepared transaction if it has committed, because its client may have been told.
    /// </summary>
    public void ReleaseIf(ObjectKey key, Func<TransactionId, bool> isCommitted)
    {
        if (Objects.GetValueOrDefault(key) is (var last, { Kind: ShareKind.Hold } hold) && isCommitted(hold.Id))
        {
            var release = new Proposal(last with { Slot = last.Slot + 1 }, Batch.NoOp, hold.Of(ShareKind.Release));
            TryExecute(release, isCommitted);
        }
    }

    private void Advance(Place place, Share? tie)
    {
        Objects[place.Object] = (place, tie);
        if (tie is { Kind: ShareKind.Commit })
        {
            Committed.Add(tie.Id);
        }
    }
}
