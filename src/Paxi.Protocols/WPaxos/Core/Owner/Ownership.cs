using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Phase 2 of one object in one ballot, like a Raft leader's term. It first proposes the votes that phase 1 found
/// again, and then the waiting requests. Requests wait while the <see cref="TransactionLock"/> blocks them. That is so
/// while a transaction has reserved the object, while a part is in doubt, or while the last slot may lock ("tie") the
/// object.
/// </summary>
internal sealed class Ownership : OwnerState
{
    /// <summary>The size limit for one object's open proposals. A single request may exceed it.</summary>
    private const long MaxOpenBytes = 1 << 20;

    /// <summary>
    /// The limit for the slots that are proposed again at a time. After an epoch change or a crash, every slot since
    /// the last checkpoint is proposed again while requests wait, so the limit is far above the pipeline's.
    /// </summary>
    private const int MaxOpenRecovered = 4096;

    private readonly IOwnerHost _host;
    private readonly List<OwnedRequest> _batched = [];

    /// <summary>The last slot that phase 1 found. Reads wait until it is decided again.</summary>
    private readonly long _lastRecovered;

    /// <summary>The votes that phase 1 found. It is null exactly when all of them have been proposed again.</summary>
    private ObjectPhase1? _recovery;
    private TransactionLock _lock;

    /// <summary>The stamp of a trim that waits for a slot.</summary>
    private SweepStamp? _trim;

    /// <summary>The cleanup that waits for a slot. It precedes the requests, which could fill every slot.</summary>
    private CleanUp? _cleanup;

    private Ownership(IOwnerHost host, ObjectSlots slots, long lastRecovered, TieState tie)
    {
        if (slots.Ballot.Owner != host.Start.Context.Self)
        {
            throw new InvariantException(
                "a replica proposes only in its own ballots", $"it owns object {host.Start.Object} in {slots.Ballot}");
        }

        (_host, Slots, _lastRecovered) = (host, slots, lastRecovered);
        _lock = new TransactionLock(host, slots, tie);
    }

    public ObjectSlots Slots { get; }

    /// <summary>
    /// Whether reads may be answered from the decided state. This owner's later proposals do not matter: they are not
    /// acknowledged yet, so a read need not see them.
    /// </summary>
    public bool CanRead => Slots.Decided >= _lastRecovered && !_lock.BlocksRequests;

    /// <summary>
    /// Whether a slot that was first proposed in this ballot is decided. A read lease requires one, because the next
    /// owner identifies the lease holder by that slot's ballot. A recovered slot is not enough, because other replicas
    /// may know it under its earlier ballot.
    /// </summary>
    public bool HasNewSlot => HadNewSlot || Slots.Decided > _lastRecovered;

    /// <summary>Whether the ballot and the last slot are all that must be kept to <see cref="Resume"/> later.</summary>
    public bool IsAtRest => Slots.Open == 0 && _recovery is null && !_lock.MayBeTied;

    /// <summary>Whether a part is proposed that only the coordinator can declare decided.</summary>
    public bool IsInJointRound => _lock.IsInJointRound;

    public TieInquiry? Inquiry => _lock.Inquiry;

    /// <summary>The value of <c>HasNewSlot</c> when the object was last passivated.</summary>
    private bool HadNewSlot { get; init; }

    private ObjectKey Key => _host.Start.Object;

    private WPaxosOptions Options => _host.Start.Options;

    private SweepStamp? Stamp => SweepStamp.Of(_host.Start.Context.Epoch.Generation);

    private bool HasRoom => _recovery is null
        ? Slots.Open < Options.Pipeline
        : Slots.Open < MaxOpenRecovered && Slots.Bytes < MaxOpenBytes;

    /// <summary>Begins phase 2 after a won phase 1.</summary>
    /// <param name="covered">The last slot that is not proposed again.</param>
    /// <param name="learned">The learner's last executed slot, which is at least that slot.</param>
    public static Ownership Begin(IOwnerHost host, ObjectPhase1 promises, long covered, ExecutionKnown learned)
    {
        // A vote that conflicts with a transaction's lock can never be decided, so it is not proposed again.
        promises.DiscardDeadVotes(learned.Executed, isTied: learned.Tie is not null);
        promises.NoteDecided(learned.Executed);

        // The last slot determines the lock. If it has a plain vote that is not executed yet, the object is free.
        // Otherwise the learner must tell: now if nothing is recovered, or else when the recovered slots are decided.
        var endsWithPlainVote = promises.Last > learned.Executed && promises.VoteIn(promises.Last)?.Share is null;
        TieState tie = endsWithPlainVote ? TieState.Free.Instance : TieState.Unknown.Instance;
        var ownership = new Ownership(host, new ObjectSlots(promises.Ballot, covered), promises.Last, tie)
        {
            _recovery = promises.Last > covered ? promises : null,
        };
        if (ownership._recovery is null)
        {
            ownership._lock.SetTie(learned.Tie);
        }

        ownership.Fill();
        return ownership;
    }

    /// <summary>Continues the phase 2 of an actor that was passivated while it was at rest.</summary>
    public static Ownership Resume(IOwnerHost host, Ballot ballot, long decided, bool hasNewSlot = false) =>
        new(host, new ObjectSlots(ballot, decided), decided, TieState.Free.Instance) { HadNewSlot = hasNewSlot };

    /// <summary>The state for the next epoch; null while some votes of phase 1 have not been proposed again.</summary>
    public StoppedOwner? ToStopped() =>
        _recovery is null ? new(Slots.Ballot, Slots.Decided, HasNewSlot, IsAtRest, Slots.OpenProposals()) : null;

    // Proposing.

    /// <summary>Proposes while the pipeline has room.</summary>
    public void Fill()
    {
        while (HasRoom && TryProposeNext())
        {
            // Each call adds a proposal, or removes a waiting read.
        }
    }

    public void Trim(TrimSessions trim)
    {
        if (trim.Object == Key && Stamp is { } stamp)
        {
            _trim = stamp with { Retired = trim.Retired };
            Fill();
        }
    }

    public void CleanUp(CleanUp cleanup)
    {
        if (cleanup.Object == Key)
        {
            _cleanup = cleanup;
            Fill();
        }
    }

    /// <summary>Call this only if <see cref="CanRead"/>.</summary>
    public void OfferRead(OwnedRequest request)
    {
        _host.TellRouter(new OfferRead(new Place(Key, Slots.Ballot, Slots.Decided + 1), request, HasNewSlot));
        if (request.Mode == ReadMode.Leader && !HasNewSlot && Slots.Open == 0
            && Options.HasLeasesIn(_host.Start.Context))
        {
            // The read does not wait for this slot, which lets later ones use a lease.
            Propose(Batch.NoOp, share: null, Stamp, [], needsReply: false);
        }
    }

    /// <returns>The number of slots that are now decided in order.</returns>
    public int OnDecided(SlotDecided decided)
    {
        if (decided.Ballot != Slots.Ballot)
        {
            return 0;
        }

        var count = 0;
        Slots.Decide(decided.Slot, decided.Notified);
        for (; Slots.TakeDecided() is { } next; count++)
        {
            _host.TellRouter(next);
            _lock.OnDecided(next.Proposal.Place.Slot);
        }

        Fill();
        return count;
    }

    private bool TryProposeNext()
    {
        var found = _recovery?.VoteIn(Slots.Last + 1);
        var knownDecided = Math.Max(Slots.Decided, found?.Decided ?? 0);
        if (knownDecided < Slots.LastLockingSlot)
        {
            // A proposal states the last slot that it knows to be decided. If slot 5 locks the object and slot 6 stated
            // only 4, the next owner would see a conflict (ObjectPhase1.DiscardDeadVotes). So slot 6 waits for slot 5.
            return false;
        }

        if (_recovery is not null)
        {
            // A reservation has reported the doubt, so the coordinator resolves it even if the slot is now known.
            if (found is { Share.Kind: ShareKind.Part } && (Slots.Last >= _recovery.KnownDecided || _lock.IsReserved))
            {
                _lock.Doubt(found);
                return false;
            }

            _lock.EndDoubt();

            // Paxos, rule P2c: propose the vote with the highest ballot, or a no-op if the slot has none.
            Propose(found?.Batch ?? Batch.NoOp, found?.Share, found?.Stamp, [], needsReply: false, found?.Decided ?? 0);
            return true;
        }

        _lock.Advance();
        if (_trim is not null && !_lock.BlocksRequests)
        {
            Propose(Batch.NoOp, share: null, _trim, [], needsReply: false);
            _trim = null;
            return true;
        }

        if (_cleanup is { Drops: var drops } && !_lock.BlocksRequests)
        {
            var share = new Share(ShareKind.Cleanup, default, [new Place(Key, default, 0)], Batch.NoOp, []);
            Propose(Batch.NoOp, share with { Drops = drops }, stamp: null, [], needsReply: false);
            _cleanup = null;
            return true;
        }

        if (_lock.BlocksRequests || !_host.Waiting.TryPeek(out var next))
        {
            return false;
        }

        if (next.Request.IsRead && CanRead)
        {
            OfferRead(_host.Waiting.Dequeue().Request);
            return true;
        }

        if (Slots.Open > 0 && Slots.Bytes + next.Request.Batch.Payload.Length > MaxOpenBytes)
        {
            return false;
        }

        ProposeWaiting();
        return true;
    }

    /// <summary>Proposes the oldest request, together with as many following ones as fit.</summary>
    private void ProposeWaiting()
    {
        var (count, bytes) = (0, Slots.Bytes);
        while (_host.Waiting.TryPeek(out var next))
        {
            var batch = next.Request.Batch;
            if (_batched.Count > 0
                && (count + batch.Count > Options.MaxBatchCommands
                    || bytes + batch.Payload.Length > Math.Min(MaxOpenBytes, Options.MaxBatchBytes)))
            {
                break;
            }

            _batched.Add(_host.Waiting.Dequeue().Request);
            count += batch.Count;
            bytes += batch.Payload.Length;
        }

        OwnedRequest[] requests = [.. _batched];
        _batched.Clear();
        var joined = BatchWriter.Join(Array.ConvertAll(requests, static request => request.Batch));
        Propose(joined, share: null, Stamp, requests, needsReply: true);
    }

    /// <param name="needsReply">Whether clients of this replica wait for the results.</param>
    /// <param name="decided">For a vote that is proposed again, the slot that it knew to be decided.</param>
    private void Propose(
        Batch batch, Share? share, SweepStamp? stamp, OwnedRequest[] requests, bool needsReply, long decided = 0)
    {
        var place = new Place(Key, Slots.Ballot, Slots.Last + 1);
        var proposal = WPaxosWire.WithCachedEncoding(
            new Proposal(place, batch, share, Math.Max(decided, Slots.Decided)) { Stamp = stamp });
        proposal.IsOnlyCopy = requests.Length > 0 && !Array.Exists(requests, static request => request.MayBeCopy);
        Slots.Add(proposal, requests, needsReply);
        _recovery = Slots.Last < _lastRecovered ? _recovery : null;
        _host.TellRouter(new Offer(proposal, HasQueuedCommands: requests.Length > 0) { IsJoint = IsInJointRound });
    }

    // Transactions. TransactionLock describes these operations.

    public void ProposeTransactionRecord(Put record)
    {
        if (_lock.TryAssignSlot(record))
        {
            var isOutcome = record.Share is { Kind: ShareKind.Refusal };

            // A part must stay the same when a later epoch proposes it again.
            var stamp = record.Share is { Kind: ShareKind.Part } ? null : Stamp;
            Propose(record.Batch, record.Share, stamp, [], needsReply: isOutcome);

            // A part drops receipts itself, and a cleanup after it would delay the next group.
            _cleanup = null;
        }
    }

    public void OnUnreserved()
    {
        _lock.OnUnreserved();
        Fill();
        _lock.ReportDoubt(failures: 0);
    }

    public void OnTieKnown(ExecutionKnown known)
    {
        if (_lock.TryUpdateTie(known))
        {
            Fill();
        }

        NoteDecided(known.Executed);
    }

    /// <summary>Ends the doubt about a part in a slot up to this one.</summary>
    public void NoteDecided(long slot)
    {
        if (_recovery is not null)
        {
            _recovery.NoteDecided(slot);
            Fill();
        }
    }

    public void ReportDoubt(int failures) => _lock.ReportDoubt(failures);

    public void ReportTie() => _lock.ReportTie();

    public void RecheckTie() => _lock.RecheckTie();

    public bool IsOvertaken(ExecutionKnown known) => _lock.IsOvertaken(known);
}
