using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.HPaxos;

/// <content>The fast path: offers, and the votes for them.</content>
internal sealed partial class VoterActor
{
    /// <summary>Own offers for slots that are not decided. With the lost ones no more than a pipeline.</summary>
    private readonly Queue<Offer> _offered = new();

    /// <summary>Own batches whose slots went to others.</summary>
    private readonly Queue<Batch> _lost = new();

    /// <summary>Of the promised ballot.</summary>
    private OpenSlots _open;

    private bool IsOpen => _open.Opened is not null;

    private void OnOpen(Open open)
    {
        if (!Join(open.Ballot))
        {
            return;
        }

        if (_open.Opened is { } before && before.Decided > _log.Decided)
        {
            // By the word before this one: the votes for what was decided just now may be on their way.
            Learner.Tell(new CommitSeen(before.Decided, open.From));
        }

        (_open.Opened, _fresh) = (open, (open.Ballot, open.FirstSlot));
        var voted = HighestLiveVote();
        _open.MarkTaken(Math.Max(voted, Math.Max(open.FirstSlot - 1, open.Decided)));
        if (voted > open.Decided && voted >= open.FirstSlot)
        {
            _context.Links.Send(open.From, new Unsettled(_self, open.Ballot, voted));
        }

        // In an open slot a vote of this very ballot may be one that lost.
        DecideClassic(Math.Min(open.Decided, open.FirstSlot - 1));
        OfferWaiting();
    }

    private void OfferWaiting()
    {
        while (_offered.Count < Classic.Pipeline && CanVote(_open.Taken + 1)
            && (_lost.TryDequeue(out var lost) ? lost : TakeWaiting(_offered.Count)) is { } batch)
        {
            var offer = new Offer(_self, _promised, _open.Taken + 1, batch);
            _offered.Enqueue(offer);
            _context.Links.Broadcast(offer);
            VoteFor(offer);
        }
    }

    private void OnOffer(Offer offer)
    {
        if (offer.Ballot < _promised || !Join(offer.Ballot))
        {
            return;
        }

        _open.MarkTaken(offer.Slot);
        var hasVoted = _log.TryGet(offer.Slot, out var vote) && vote.Ballot >= offer.Ballot;
        if (hasVoted || offer.Slot <= _log.Decided)
        {
            // Also when the other batch has won already: a far replica would be too late for every slot.
            if (!(hasVoted && vote.Batch.ContentEquals(offer.Batch)))
            {
                Close(_collisions);
            }
        }
        else if (CanVote(offer.Slot))
        {
            VoteFor(offer);
        }
    }

    private void VoteFor(Offer offer)
    {
        var (entry, digest) = (new LogEntry(offer.Slot, offer.Ballot, offer.Batch), BatchDigest.Of(offer.Batch));
        _open.Hold(offer.Slot, digest);
        _log.Write(entry, new Vote(entry, digest));
    }

    private void OnVoted(Voted voted)
    {
        if (voted.Ballot == _promised)
        {
            _open.Count(voted.Slot, _context.Quorums.IndexOf(voted.From), voted.For);
            DecideFast();
            Fill();
        }
    }

    /// <summary>Whenever more may be decided than before, by whatever way.</summary>
    private void DecideFast()
    {
        SettleOffers();
        while (_open.IsHeldChosen(_log.Decided + 1) && _log.TryGet(_log.Decided + 1, out var entry))
        {
            var isOwn = _offered.TryPeek(out var offer) && offer.Slot == entry.Slot;
            if (isOwn)
            {
                _offered.Dequeue();
                _fast.Add();
            }

            Decide(entry, isOwn);
        }

        _open.DropTo(_log.Decided);
    }

    /// <summary>Those for slots that were learned from other replicas.</summary>
    private void SettleOffers()
    {
        while (_offered.TryPeek(out var offer) && offer.Slot <= _log.Decided)
        {
            _offered.Dequeue();
            if (_log.TryGet(offer.Slot, out var entry) && entry.Batch.ContentEquals(offer.Batch))
            {
                Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, entry.Batch));
            }
            else
            {
                _lost.Enqueue(offer.Batch);
            }
        }
    }

    /// <summary>
    /// The ballot is over. What was offered in it goes to the next coordinator at once: a second slot costs less than
    /// the wait for the fate of the first.
    /// </summary>
    private void HandOffersOver()
    {
        foreach (var offered in _lost.Concat(_offered.Select(static offer => offer.Batch)))
        {
            // Not the client's request any more: to refuse that would say that it has no effect.
            var batch = new Batch(offered.Count, offered.Payload);
            if (_promised.Owner == _self)
            {
                Enqueue(batch);
            }
            else
            {
                // The offer counts as a hop, so the batch is not sent back.
                Gateway.Tell(new PassOn(_promised.Owner, _self, Hops: 1, batch));
            }
        }

        _lost.Clear();
        _offered.Clear();
        _open = new OpenSlots(_log.Decided, _options.FastQuorum);
    }
}
