using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Shared;

namespace Paxi.Protocols.WPaxos.Owners.Proposer;

/// <summary>
/// Phase 2 of one object in one ballot, like a Raft leader's term. It first proposes the votes that phase 1 found
/// again, and then the waiting requests. Without transactions, the object has no reservation, and its
/// <see cref="TieState"/> is free. While a transaction has reserved the object, only that transaction proposes.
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
    private TieState _tie;

    /// <summary>A transaction's undecided proposal. It is the only open one, and can outlast its reservation.</summary>
    private (long Slot, Put Put)? _openPut;

    private Ownership(IOwnerHost host, ObjectSlots slots, long lastRecovered, TieState tie)
    {
        if (slots.Ballot.Owner != host.Start.Context.Self)
        {
            throw new InvariantException(
                "a replica proposes only in its own ballots", $"it owns object {host.Start.Object} in {slots.Ballot}");
        }

        (_host, Slots, _lastRecovered, _tie) = (host, slots, lastRecovered, tie);
    }

    public ObjectSlots Slots { get; }

    /// <summary>
    /// Whether reads may be answered from the decided state. This owner's later proposals do not matter: they are not
    /// acknowledged yet, so a read need not see them.
    /// </summary>
    public bool CanRead => Slots.Decided >= _lastRecovered && _tie is TieState.Free && _host.Reservation is null;

    /// <summary>
    /// Whether a slot after those that phase 1 found is decided. A lease requires that, because the next owner finds
    /// the lease holder by that slot's ballot. Others may know a slot that was only proposed again by an earlier
    /// ballot.
    /// </summary>
    public bool HasNewSlot
    {
        get => field || Slots.Decided > _lastRecovered;
        private init;
    }

    /// <summary>Whether the ballot and the last slot are all that must be kept to <see cref="Resume"/> later.</summary>
    public bool IsAtRest => Slots.Open == 0 && _recovery is null && _tie is TieState.Free;

    public TieInquiry? Inquiry => _tie as TieInquiry;

    private ObjectKey Key => _host.Start.Object;

    private WPaxosOptions Options => _host.Start.Options;

    private bool HasRoom => _recovery is null
        ? Slots.Open < Options.Pipeline
        : Slots.Open < MaxOpenRecovered && Slots.Bytes < MaxOpenBytes;

    /// <summary>Begins phase 2 after a won phase 1.</summary>
    /// <param name="covered">The last slot that is not proposed again.</param>
    /// <param name="learned">The learner's last executed slot, which is at least that slot.</param>
    public static Ownership Begin(IOwnerHost host, ObjectPhase1 promises, long covered, TieKnown learned)
    {
        promises.DiscardDeadVotes(learned.Executed, learned.Tie is not null);
        var hasNewerVotes = promises.Last > learned.Executed;

        // A vote that ends a transaction frees the object only when it is decided again.
        TieState tie = hasNewerVotes && promises.VoteIn(promises.Last)?.Share is null
            ? TieState.Free.Instance
            : TieState.Unknown.Instance;
        var ownership = new Ownership(host, new ObjectSlots(promises.Ballot, covered), promises.Last, tie)
        {
            _recovery = promises.Last > covered ? promises : null,
        };
        if (ownership._recovery is null)
        {
            ownership.SetTie(learned.Tie);
        }

        ownership.Fill();
        return ownership;
    }

    /// <summary>Continues the phase 2 of an actor that was passivated while it was at rest.</summary>
    public static Ownership Resume(IOwnerHost host, Ballot ballot, long decided, bool hasNewSlot = false) =>
        new(host, new ObjectSlots(ballot, decided), decided, TieState.Free.Instance) { HasNewSlot = hasNewSlot };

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

    /// <summary>Call this only if <see cref="CanRead"/>.</summary>
    public void OfferRead(OwnedRequest request)
    {
        _host.TellRouter(new OfferRead(new Place(Key, Slots.Ballot, Slots.Decided + 1), request, HasNewSlot));
        if (request.Mode == ReadMode.Leader && !HasNewSlot && Slots.Open == 0
            && Options.HasLeasesIn(_host.Start.Context.Epoch))
        {
            // The read does not wait for this slot, which lets later ones use a lease.
            Propose(Batch.NoOp, share: null, [], isOwn: false);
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
            if (_openPut is var (slot, put) && slot == next.Proposal.Place.Slot)
            {
                OnPutDecided(put, slot);
            }
        }

        Fill();
        return count;
    }

    private bool TryProposeNext()
    {
        var found = _recovery?.VoteIn(Slots.Last + 1);
        if (Math.Max(Slots.Decided, found?.Decided ?? 0) < Slots.LastTying)
        {
            // A proposal after a hold or a commit must record that slot as decided. See ObjectPhase1.DiscardDeadVotes.
            return false;
        }

        if (_recovery is not null)
        {
            // Paxos, rule P2c: propose the vote with the highest ballot, or a no-op if the slot has none.
            Propose(found?.Batch ?? Batch.NoOp, found?.Share, [], isOwn: false, found?.Decided ?? 0);
            _recovery = Slots.Last < _lastRecovered ? _recovery : null;
            return true;
        }

        InquireIfUnknown();
        if (_host.Reservation is { } reservation)
        {
            ConfirmIfDrained(reservation);
            return false;
        }

        if (_tie is not TieState.Free || !_host.Waiting.TryPeek(out var next))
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
        Propose(joined, share: null, requests, isOwn: true);
    }

    /// <param name="isOwn">Whether clients of this replica wait for the results.</param>
    /// <param name="decided">For a vote that is proposed again, the slot that it knew to be decided.</param>
    private void Propose(Batch batch, Share? share, OwnedRequest[] requests, bool isOwn, long decided = 0)
    {
        var place = new Place(Key, Slots.Ballot, Slots.Last + 1);
        var proposal =
            WPaxosWire.WithCachedEncoding(new Proposal(place, batch, share, Math.Max(decided, Slots.Decided)));
        Slots.Add(proposal, requests, isOwn);
        _host.TellRouter(new Offer(proposal, requests.Length > 0));
    }

    // Ties to transactions.

    /// <summary>Asks the router to resolve the transaction to which the object is tied, if there is one.</summary>
    public void ReportTie()
    {
        if (_tie is TieState.TiedTo tied)
        {
            _host.TellRouter(new Tied(Key, tied.Share));
        }

        InquireIfUnknown();
    }

    /// <summary>Asks the learner again. The transaction may be unresolved, or resolved without this replica.</summary>
    public void RecheckTie()
    {
        if (_tie is TieState.TiedTo && _host.Reservation is null)
        {
            _tie = TieInquiry.Begin(_host, Slots.Decided);
        }
    }

    /// <summary>Whether another replica resolved the transaction, in a ballot that this one has not seen.</summary>
    public bool IsOvertaken(TieKnown known) =>
        _tie is TieState.TiedTo && _host.Reservation is null && known.Executed > Slots.Decided;

    public void OnTieKnown(TieKnown known)
    {
        var isUpdate = _tie is TieInquiry
            || (_tie is TieState.TiedTo tied && _host.Reservation is null && known.Tie?.Id != tied.Share.Id);
        if (isUpdate && known.Executed == Slots.Decided)
        {
            Inquiry?.End();
            SetTie(known.Tie);
            Fill();
        }
    }

    private void InquireIfUnknown()
    {
        if (_tie is TieState.Unknown && Slots.Open == 0)
        {
            _tie = TieInquiry.Begin(_host, Slots.Decided);
        }
    }

    private void SetTie(Share? share)
    {
        _tie = share is null ? TieState.Free.Instance : new TieState.TiedTo(share);
        if (share is not null && _host.Reservation is null)
        {
            _host.TellRouter(new Tied(Key, share));
        }
    }

    // The reserving transaction.

    public void OnPut(Put put)
    {
        if (_host.Reservation is not { IsConfirmed: true } reservation || reservation.Number != put.Number
            || Slots.Open > 0)
        {
            return;
        }

        (_openPut, _tie) = ((Slots.Last + 1, put), TieState.Unknown.Instance);
        Propose(put.Batch, put.Share, [], isOwn: put.Share is { Kind: ShareKind.Commit or ShareKind.Refusal });
    }

    /// <summary>
    /// Resumes the requests. If the object is still tied, the learner is asked, and the tie is reported.
    /// </summary>
    public void OnUnreserved()
    {
        _tie = _tie is TieState.TiedTo ? TieState.Unknown.Instance : _tie;
        Fill();
    }

    private void ConfirmIfDrained(Reservation reservation)
    {
        if (!reservation.IsConfirmed && _tie is TieState.Free or TieState.TiedTo && Slots.Open == 0)
        {
            reservation.IsConfirmed = true;
            _host.TellRouter(
                new Reserved(Key, reservation.Number, Slots.Ballot, Slots.Decided, (_tie as TieState.TiedTo)?.Share));
        }
    }

    /// <summary>
    /// The proposal that ends a transaction frees the object only when it is decided. Until then, no later slot may get
    /// a vote.
    /// </summary>
    private void OnPutDecided(Put put, long slot)
    {
        _openPut = null;
        _tie = put.Share is { Ties: true } ? _tie : TieState.Free.Instance;
        _host.TellRouter(new PutDone(Key, put.Number, slot));
    }
}
