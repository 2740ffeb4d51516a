using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Serves linearizable reads without a log entry. The learner answers a read after one of these has confirmed that its
/// state is current:
/// <code>
/// OwnerLeases     an object that is owned here      a lease, if the client allows it
/// ReadRounds      an object that is owned here      a phase-2 quorum
/// QuorumReads     another replica's object          a phase-1 quorum, if that is faster than the owner
/// AbsenceRounds   an object that was never written  a quorum that knows nothing of it
/// </code>
/// </summary>
/// <param name="reroute">Routes an unconfirmed read. The flag says that this replica has just lost the object.</param>
/// <param name="forward">Forwards a read to another replica.</param>
internal sealed class RouterReads(
    RouterContext router, OwnerPool owners, Action<ObjectKey, OwnedRequest, bool> reroute,
    Action<ReplicaId, OwnedRequest> forward)
{
    private readonly ReadRounds _owned = new(router, owners, (key, request) => reroute(key, request, true));

    // The confirmed reads of each mode, until the next flush.
    private readonly List<(Place Place, Batch Reads)> _logReads = [];
    private readonly List<(Place Place, Batch Reads)> _leaderReads = [];
    private long _answered;

    public OwnerLeases Leases { get; } = new(router, owners);

    public QuorumReads Quorum { get; } = new(router, owners, (key, request) => reroute(key, request, false));

    public AbsenceRounds Absence { get; } =
        new(router, owners, (key, request) => reroute(key, request, false), forward);

    public void Receive(IReadMessage message)
    {
        switch (message)
        {
            case Confirmed confirmed:
                OnConfirmed(confirmed);
                break;
            case OfferRead offer:
                owners.ReduceWaiting(offer.Place.Object, offer.Request.Batch.Count);
                AddOwned(offer.Place, offer.Request, offer.HasNewSlot);
                break;
            case ExecutedKnown known:
                Quorum.OnExecutedKnown(known);
                break;
            case Renewed renewed:
                Leases.OnRenewed(renewed);
                break;
            case OlderObjectsKnown:
                Absence.KnowsOlderObjects = true;
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message for the router");
        }
    }

    /// <summary>Reads an owned object from its row, without starting an actor. Returns false if it needs one.</summary>
    public bool TryAddAtRest(ObjectKey key, OwnerRow row, OwnedRequest request)
    {
        // Only an actor can propose the slot that a lease needs.
        var needsSlot = request.Mode == ReadMode.Leader && !row.HasNewSlot
            && router.Options.HasLeasesIn(router.Replica);
        if (needsSlot || request.NeedsOwner || !owners.Table.IsAtRest(key))
        {
            return false;
        }

        owners.Table.NoteRead(key);
        AddOwned(new Place(key, row.Ballot, row.Decided + 1), request, row.HasNewSlot);
        return true;
    }

    /// <summary>Asks the acceptors to confirm the reads that have arrived since the last flush.</summary>
    public void Send()
    {
        _owned.Send();
        Absence.Send();
        Quorum.Send();
    }

    /// <summary>Has the confirmed reads answered. Call this after the learner has been sent the decisions.</summary>
    public void TellLearner()
    {
        TellLearner(_logReads, ReadMode.Log);
        TellLearner(_leaderReads, ReadMode.Leader);
    }

    /// <summary>Asks for the leases without waiting for the first tick.</summary>
    public void OnStarted() => Leases.OnTick();

    public void OnTick()
    {
        _owned.Retransmit();
        Absence.Retransmit();
        Quorum.GiveUpOverdue();
        Leases.OnTick();
    }

    public (string, object)[] Status() =>
    [
        ("reads", _answered),
        ("leased-reads", Leases.Reads),
        ("quorum-reads", Quorum.Confirmed),
        ("quorum-reads-failed", Quorum.Failed),
    ];

    private void AddOwned(Place place, OwnedRequest request, bool hasNewSlot)
    {
        if (request.Mode == ReadMode.Leader && Leases.TryRead(place, hasNewSlot))
        {
            _leaderReads.Add((place, request.Batch));
            router.Flusher.Queue();
        }
        else
        {
            _owned.Add(place, request);
        }
    }

    private void OnConfirmed(Confirmed confirmed)
    {
        if (!router.IsFromMember(confirmed.From) || confirmed.Start != router.Start)
        {
            return;
        }

        // All rounds are numbered together, so at most one of these has the round.
        var round = _owned.OnConfirmed(confirmed) ?? Absence.OnConfirmed(confirmed) ?? Quorum.OnConfirmed(confirmed);
        if (round is null)
        {
            return;
        }

        router.Flusher.Queue();
        for (var index = 0; index < round.Places.Count; index++)
        {
            if (round.Take(index) is { } request)
            {
                (request.Mode == ReadMode.Leader ? _leaderReads : _logReads).Add((round.Places[index], request.Batch));
                Leases.OnConfirmed(round.Places[index], round.Number, round.Answered);
            }
        }
    }

    private void TellLearner(List<(Place Place, Batch Reads)> confirmed, ReadMode mode)
    {
        if (confirmed.Count > 0)
        {
            _answered += confirmed.Count;
            var reads = new ReadsConfirmed(
                confirmed.ConvertAll(static read => read.Place),
                BatchWriter.Join(confirmed.ConvertAll(static read => read.Reads)), mode);
            router.Tell(WPaxosRoles.Learner, reads);
            confirmed.Clear();
        }
    }
}
