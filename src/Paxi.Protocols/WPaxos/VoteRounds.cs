using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>Phase 2 of all objects: what the owner actors offer goes out together in rounds, and the votes are counted.</summary>
internal sealed class VoteRounds(RouterContext router, OwnerPool owners, Announcer announcer)
{
    /// <summary>Of a round, or of an announcement.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>Proposals or reads in a round.</summary>
    public const int MaxItems = 1024;

    private readonly SortedDictionary<long, VoteRound> _rounds = [];
    private readonly List<long> _finished = [];
    private readonly List<(Proposal Proposal, IActorRef Owner)> _offers = [];

    /// <summary>Rounds under way.</summary>
    public int Count => _rounds.Count;

    public long Proposed { get; private set; }

    public void OnOffer(Offer offer, IActorRef owner)
    {
        if (offer.IsOwn)
        {
            owners.Unload(offer.Proposal.Place.Object, offer.Proposal.Batch.Count);
        }

        _offers.Add((offer.Proposal, owner));
        router.QueueFlush();
    }

    public void Send()
    {
        for (var (from, count) = (0, 0); from < _offers.Count; from += count)
        {
            count = WPaxosWire.CountFitting(_offers, from, MaxItems, MaxBytes, static offer => offer.Proposal.Size);
            SendRound(from, count);
        }

        _offers.Clear();
    }

    private void SendRound(int from, int count)
    {
        var proposals = new Proposal[count];
        var proposers = new IActorRef[count];
        var bytes = 0;
        for (var index = 0; index < count; index++)
        {
            (proposals[index], proposers[index]) = _offers[from + index];
            bytes += proposals[index].Size;
        }

        var targets = router.Neighbours.Targets;
        Proposed += count;
        var riding = announcer.TakeRiding(targets, WPaxosWire.LargestPart - bytes);
        var round = new VoteRound(new Accepts(router.Self, router.Start, router.NextRound(), proposals, riding), proposers, targets, router.Now);
        _rounds.Add(round.Accepts.Round, round);
        router.Send(targets, round.Accepts);
    }

    public void OnAccepted(Accepted accepted)
    {
        if (!router.IsFromMember(accepted.From) || accepted.Start != router.Start || !_rounds.TryGetValue(accepted.Round, out var round))
        {
            return;
        }

        if (!round.IsResent)
        {
            router.Neighbours.Measure(accepted.From, router.Now - round.SentAt);
        }

        round.Vote(router.Quorums.IndexOf(accepted.From), accepted.Refused);
        foreach (var refused in accepted.Refused)
        {
            owners.SeeBallot(refused.Object, refused.Promised);
        }

        round.Decide(router.Quorums, TellDecided);
        if (round.Left == 0)
        {
            _rounds.Remove(accepted.Round);
        }
    }

    private static void TellDecided(VoteRound round, int index)
    {
        var place = round.Accepts.Proposals[index].Place;
        round.Owners[index].Tell(new SlotDecided(place.Ballot, place.Slot, round.Targets), ActorRefs.NoSender);
    }

    /// <summary>To every acceptor that has not voted, also those that were not asked at first.</summary>
    public void SendAgain()
    {
        var now = router.Now;
        foreach (var (number, round) in _rounds)
        {
            if (now - round.SentAt < round.Pause(router.Options.RetransmitInterval))
            {
                continue;
            }

            if (!IsAlive(round))
            {
                _finished.Add(number);
                continue;
            }

            (round.SentAt, round.Resent, round.Targets) = (now, round.Resent + 1, router.Neighbours.All);
            var silent = round.Targets.Except(round.Votes);
            router.Counts.Resent += silent.Count;
            router.Send(silent, round.Accepts);
        }

        foreach (var number in _finished)
        {
            _rounds.Remove(number);
        }

        _finished.Clear();
    }

    /// <summary>Whether some proposal that is not decided is still wanted: this replica owns its object in the same ballot.</summary>
    private bool IsAlive(VoteRound round)
    {
        for (var index = 0; index < round.Owners.Count; index++)
        {
            var place = round.Accepts.Proposals[index].Place;
            if (!round.IsDecided(index) && owners.Table[place.Object] is { IsOwned: true } row && row.Ballot == place.Ballot)
            {
                return true;
            }
        }

        return false;
    }
}
