using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Phase 2 of one object in one ballot, like a Raft leader's term. It fills the object's slots in order: first with
/// the votes that phase 1 found, which is called recovery, and then with the waiting requests. Several slots may be in
/// flight at once.
/// <para>
/// Two other mechanisms use slots too. A transaction over several objects can hold the proposals back until it is
/// finished, and the garbage collection of sessions occasionally needs a slot. Neither takes part in a plain write,
/// so the owner's <c>Transactions</c> and <c>Sweep</c> are usually null.
/// </para>
/// </summary>
internal sealed class Ownership : OwnerState
{
    /// <summary>No further slot is opened beyond this many bytes in flight. A single request may be larger.</summary>
    private const long MaxOpenBytes = 1 << 20;

    /// <summary>
    /// The limit for the slots in flight during recovery. After a crash or a change of the membership, every slot since
    /// the last checkpoint is proposed again while requests wait, so the limit is far above that of the pipeline.
    /// </summary>
    private const int MaxOpenRecovered = 4096;

    private readonly OwnerActor _owner;

    /// <summary>The votes that phase 1 found. They are released when all of them have been proposed again.</summary>
    private ObjectPhase1? _promises;

    private Ownership(OwnerActor owner, ObjectSlots slots, ObjectPhase1? promises)
    {
        _owner = owner;
        Slots = slots;
        _promises = promises;
    }

    /// <summary>The proposals in flight, and the last decided slot.</summary>
    public ObjectSlots Slots { get; }

    /// <summary>
    /// Whether reads may be answered from the decided state. They must see everything that phase 1 found. This owner's
    /// later proposals do not matter: they are not acknowledged yet, so a read need not see them.
    /// </summary>
    public bool CanRead => Slots.Decided >= Slots.LastRecovered && !IsBlockedByTransaction;

    /// <summary>Whether the ballot and the last slot are all that must be kept to <see cref="Resume"/> later.</summary>
    public bool IsAtRest => Slots.Open == 0 && !IsRecovering && !MayHaveUnfinishedTransaction;

    private bool IsRecovering => Slots.Last < Slots.LastRecovered;

    private bool IsBlockedByTransaction => _owner.Transactions is { BlocksRequests: true };

    private bool MayHaveUnfinishedTransaction => _owner.Transactions is { MayBeUnfinished: true };

    /// <summary>
    /// How large the next batch may grow. The slots in flight count too, so a busy object gets smaller batches. A batch
    /// always takes the oldest request, even if there is no room.
    /// </summary>
    private long RoomInBatch => Math.Max(0, Math.Min(Options.MaxBatchBytes, MaxOpenBytes) - Slots.Bytes);

    private WPaxosOptions Options => _owner.Start.Options;

    /// <summary>Begins phase 2 after a won phase 1.</summary>
    /// <param name="covered">The last slot that a checkpoint covers. Recovery begins after it.</param>
    public static Ownership Begin(OwnerActor owner, ObjectPhase1 promises, long covered) =>
        new(owner, new ObjectSlots(owner, promises.Ballot, covered, lastRecovered: promises.Last), promises);

    /// <summary>Continues in the ballot that the replica has kept while the object had no actor.</summary>
    public static Ownership Resume(OwnerActor owner) => new(owner, ObjectSlots.Resume(owner), promises: null);

    /// <summary>The state from which another actor can continue; null during recovery.</summary>
    public StoppedOwner? ToStopped() =>
        IsRecovering ? null : new(Slots.Ballot, Slots.Decided, Slots.HasNewSlot, IsAtRest, Slots.OpenProposals());

    /// <summary>Proposes as much as the limits allow. Call this whenever there may be new work or new room.</summary>
    public void Fill()
    {
        while (IsRecovering)
        {
            if (!TryProposeAgain(_promises!))
            {
                return;
            }
        }

        _promises = null;
        while (Slots.Open < Options.Pipeline)
        {
            if (!TryServeNext())
            {
                return;
            }
        }
    }

    /// <summary>Reports the decided slots in their order, and uses the room that they leave in the pipeline.</summary>
    /// <returns>The number of slots that were reported.</returns>
    public int OnDecided(SlotDecided decided)
    {
        if (decided.Ballot != Slots.Ballot)
        {
            return 0;
        }

        // Notified lists the acceptors that were sent the proposal. The others need its commands with the decision.
        Slots.Decide(decided.Slot, decided.Notified);
        var count = 0;
        while (Slots.TakeDecided() is { } next)
        {
            _owner.TellRouter(next);
            _owner.Transactions?.OnDecided(next.Proposal.Place.Slot);
            count++;
        }

        Fill();
        return count;
    }

    /// <summary>Recovery can wait at a transaction's vote until that slot turns out to be decided.</summary>
    /// <param name="slot">A slot up to which an acceptor or the learner knows the log to be decided.</param>
    public void NoteDecided(long slot)
    {
        if (IsRecovering)
        {
            _promises!.NoteDecided(slot);
            Fill();
        }
    }

    /// <summary>
    /// Proposes the vote with the highest ballot in the next slot, because it may have been decided. If phase 1 found
    /// no vote there, a no-op fills the gap (Paxos Made Simple, P2c and section 3).
    /// </summary>
    private bool TryProposeAgain(ObjectPhase1 promises)
    {
        if (Slots.Open >= MaxOpenRecovered || Slots.Bytes >= MaxOpenBytes)
        {
            return false;
        }

        var vote = promises.VoteIn(Slots.Last + 1);
        if (_owner.Transactions is { } transactions && !transactions.AdmitVote(Slots, vote, promises.KnownDecided))
        {
            // The outcome of a transaction in this slot or an earlier one must be known first.
            return false;
        }

        Slots.Propose(vote is null ? Slots.NextNoOp() : Slots.Next(vote));
        return true;
    }

    /// <summary>Proposes the oldest waiting requests in the next slot, or passes on a read, which needs none.</summary>
    private bool TryServeNext()
    {
        if (_owner.Transactions is { } transactions && !transactions.AdmitRequests(Slots))
        {
            // A transaction has locked the object.
            return false;
        }

        // These rare proposals come first, because the requests could fill every slot.
        if (TryProposeGarbageCollection())
        {
            return true;
        }

        var waiting = _owner.Waiting;
        if (!waiting.TryPeek(out var oldest))
        {
            return false;
        }

        if (oldest.IsRead && CanRead)
        {
            OwnerReads.Offer(_owner, Slots, waiting.Take());
            return true;
        }

        // With nothing in flight, a request of any size is proposed. It could otherwise never be served.
        if (Slots.Open > 0 && Slots.Bytes + oldest.Batch.Payload.Length > MaxOpenBytes)
        {
            return false;
        }

        Slots.ProposeRequests(waiting.TakeBatch(Options.MaxBatchCommands, RoomInBatch));
        return true;
    }

    /// <summary>Proposes a slot that removes old sessions or transactions' receipts, if one is waiting.</summary>
    private bool TryProposeGarbageCollection()
    {
        if (_owner.Sweep is { } sweep && sweep.TryProposeTrim(Slots))
        {
            return true;
        }

        return _owner.Transactions is { } transactions && transactions.TryProposeCleanup(Slots);
    }
}
