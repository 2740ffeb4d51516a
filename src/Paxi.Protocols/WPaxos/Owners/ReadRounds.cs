using Paxi.Actors.Commands;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.WPaxos;

/// <summary>Reads without a slot: a quorum of phase 2 confirms that this replica still owns their objects.</summary>
internal sealed class ReadRounds(RouterContext router, OwnerPool owners, Routes routes)
{
    /// <summary>
    /// In election timeouts. A read that is not confirmed in this time is dropped, and its client retries.
    /// </summary>
    private const int ReadTimeouts = 4;

    private readonly OpenRounds<ReadRound> _rounds = new(router.Replica);
    private readonly List<(Place Place, OwnedRequest Request)> _reads = [];
    private readonly List<(Place Place, Batch Reads)> _confirmed = [];

    public long Answered { get; private set; }

    public void OnOfferRead(OfferRead offer)
    {
        var commands = offer.Request.Batch.Count;
        owners.Unload(offer.Place.Object, commands);
        owners.Waiting += commands;
        _reads.Add((offer.Place, offer.Request));
        router.Flusher.Queue();
    }

    public void Send()
    {
        for (var (from, count) = (0, 0); from < _reads.Count; from += count)
        {
            count = WPaxosWire.CountFitting(
                _reads, from, VoteRounds.MaxItems, VoteRounds.MaxBytes, static read => WPaxosWire.SizeOf(read.Place));
            var places = new Place[count];
            var requests = new OwnedRequest?[count];
            for (var index = 0; index < count; index++)
            {
                (places[index], requests[index]) = _reads[from + index];
            }

            var round = new ReadRound(
                new Confirm(router.Self, router.Start, router.NextRound(), places), requests, router.Now)
            {
                SentAt = router.Now,
            };
            _rounds.Add(round);
            _rounds.Ask(round, router.Neighbours.Targets);
        }

        _reads.Clear();
    }

    public void OnConfirmed(Confirmed confirmed)
    {
        if (!router.IsFromMember(confirmed.From) || confirmed.Start != router.Start
            || !_rounds.TryCount(confirmed.Round, confirmed.From, out ReadRound? round, out _))
        {
            return;
        }

        foreach (var refused in confirmed.Refused)
        {
            owners.SeeBallot(refused.Object, refused.Promised);
            if (refused.Index >= 0 && refused.Index < round.Requests.Length
                && Take(round, refused.Index) is { } request)
            {
                // Another replica has the object, or wants it.
                routes.Route(round.Places[refused.Index].Object, request, hasLost: true);
            }
        }

        if (!router.Quorums.IsPhase2Quorum(round.Answered))
        {
            return;
        }

        _rounds.End(round);
        router.Flusher.Queue();
        for (var index = 0; index < round.Requests.Length; index++)
        {
            if (Take(round, index) is { } request)
            {
                _confirmed.Add((round.Places[index], request.Batch));
            }
        }
    }

    /// <summary>Call this after the learner has been sent the decisions.</summary>
    public void TellLearner()
    {
        if (_confirmed.Count > 0)
        {
            Answered += _confirmed.Count;
            var reads = new ReadsConfirmed(
                _confirmed.ConvertAll(static read => read.Place),
                BatchWriter.Join(_confirmed.ConvertAll(static read => read.Reads)));
            router.Tell(WPaxosRoles.Learner, reads);
            _confirmed.Clear();
        }
    }

    /// <summary>Retransmits to all members, for as long as a client may be waiting.</summary>
    public void AskAgain()
    {
        var now = router.Now;
        foreach (var round in _rounds.GiveUp(
            round => now - router.Replica.Saturation.TimeoutStart(round.Began)
                > ReadTimeouts * router.Options.ElectionTimeout))
        {
            for (var index = 0; index < round.Requests.Length; index++)
            {
                router.Counts.Dropped.Add(Take(round, index)?.Batch.Count ?? 0);
            }
        }

        router.Counts.Resent += _rounds.AskAgain(now, router.Options.RetransmitInterval).Rounds;
    }

    /// <summary>Removes the read from the round; null if it was already removed.</summary>
    private OwnedRequest? Take(ReadRound round, int index)
    {
        var request = round.Requests[index];
        round.Requests[index] = null;
        owners.Waiting -= request?.Batch.Count ?? 0;
        return request;
    }

    /// <summary>
    /// Reads that are confirmed together. One refusal removes a read, so the remaining ones are confirmed by every
    /// member that has answered.
    /// </summary>
    private sealed class ReadRound(Confirm confirm, OwnedRequest?[] requests, TimeSpan began)
        : Round(confirm.Round, confirm)
    {
        public IReadOnlyList<Place> Places => confirm.Places;

        /// <summary>One for each place; null where the object was lost meanwhile.</summary>
        public OwnedRequest?[] Requests => requests;

        /// <summary>When the acceptors were asked first.</summary>
        public TimeSpan Began => began;
    }
}
