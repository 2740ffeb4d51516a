using Paxi.Actors.Commands;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Serves linearizable reads without a log entry. A phase-2 quorum, as in Raft's ReadIndex, or a lease confirms that
/// this replica still owns the objects, and the learner then answers. The reads that <see cref="AbsenceRounds"/> and
/// <see cref="QuorumReads"/> confirm without an owner also reach the learner through this class.
/// </summary>
/// <param name="reroute">Routes an unconfirmed read. The flag says that this replica has just lost the object.</param>
internal sealed class ReadRounds(
    RouterContext router, OwnerPool owners, OwnerLeases leases, Action<ObjectKey, OwnedRequest, bool> reroute)
{
    private readonly OpenRounds<ReadRound> _rounds = new(router.Replica);
    private readonly RoundBatcher<(Place Place, OwnedRequest Request)> _reads = ReadRound.CreateQueue(router);

    // The confirmed reads of each mode, until the next flush.
    private readonly List<(Place Place, Batch Reads)> _logReads = [];
    private readonly List<(Place Place, Batch Reads)> _leaderReads = [];

    public long Answered { get; private set; }

    public AbsenceRounds Absence { get; } = new(router, owners, (key, request) => reroute(key, request, false));

    public QuorumReads Quorum { get; } = new(router, owners, (key, request) => reroute(key, request, false));

    private Retransmissions<ReadRound> Retransmissions => field ??= new(router, _rounds);

    public void OnOfferRead(OfferRead offer)
    {
        owners.ReduceWaiting(offer.Place.Object, offer.Request.Batch.Count);
        Add(offer.Place, offer.Request, offer.HasNewSlot);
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
        Add(new Place(key, row.Ballot, row.Decided + 1), request, row.HasNewSlot);
        return true;
    }

    public void Send()
    {
        while (ReadRound.TakeNext(_reads, router, owners) is { } round)
        {
            _rounds.Add(round);
            _rounds.Ask(round, round.Voters.Targets);
        }

        Absence.Send();
        Quorum.Send();
    }

    public void OnConfirmed(Confirmed confirmed)
    {
        if (!router.IsFromMember(confirmed.From) || confirmed.Start != router.Start
            || (CountAnswer(confirmed) ?? Absence.OnConfirmed(confirmed) ?? Quorum.OnConfirmed(confirmed))
                is not { } round)
        {
            return;
        }

        router.Flusher.Queue();
        for (var index = 0; index < round.Places.Count; index++)
        {
            if (round.Take(index) is { } request)
            {
                (request.Mode == ReadMode.Leader ? _leaderReads : _logReads).Add((round.Places[index], request.Batch));
                leases.OnConfirmed(round.Places[index], round.Number, round.Answered);
            }
        }
    }

    /// <summary>Call this after the learner has been sent the decisions.</summary>
    public void TellLearner()
    {
        TellLearner(_logReads, ReadMode.Log);
        TellLearner(_leaderReads, ReadMode.Leader);
    }

    /// <summary>Retransmits to all members, for as long as a client may be waiting.</summary>
    public void Retransmit()
    {
        foreach (var round in _rounds.GiveUp(round => round.IsOverdue(router)))
        {
            round.Drop(router);
        }

        Retransmissions.AskAgain();
        Absence.Retransmit();
        Quorum.GiveUpOverdue();
    }

    private void Add(Place place, OwnedRequest request, bool hasNewSlot)
    {
        if (request.Mode == ReadMode.Leader && leases.TryRead(place, hasNewSlot))
        {
            _leaderReads.Add((place, request.Batch));
            router.Flusher.Queue();
            return;
        }

        owners.Waiting += request.Batch.Count;
        _reads.Add(place.Object, (place, request));
    }

    private void TellLearner(List<(Place Place, Batch Reads)> confirmed, ReadMode mode)
    {
        if (confirmed.Count > 0)
        {
            Answered += confirmed.Count;
            var reads = new ReadsConfirmed(
                confirmed.ConvertAll(static read => read.Place),
                BatchWriter.Join(confirmed.ConvertAll(static read => read.Reads)), mode);
            router.Tell(WPaxosRoles.Learner, reads);
            confirmed.Clear();
        }
    }

    /// <returns>The round, if this answer completes its quorum.</returns>
    private ReadRound? CountAnswer(Confirmed confirmed)
    {
        if (!_rounds.TryCount(confirmed.Round, confirmed.From, out ReadRound? round, out _))
        {
            return null;
        }

        Retransmissions.OnAnswer(confirmed.From, round);
        foreach (var refused in confirmed.Refused)
        {
            owners.SeeBallot(refused.Object, refused.Promised);
            if (round.Take(refused.Index) is { } request)
            {
                // Another replica has the object, or wants it. The higher ballot may also be this replica's own.
                reroute(round.Places[refused.Index].Object, request with { NeedsOwner = true }, true);
            }
        }

        return round.Voters.Quorums.IsPhase2Quorum(round.Answered) && _rounds.End(round) ? round : null;
    }
}
