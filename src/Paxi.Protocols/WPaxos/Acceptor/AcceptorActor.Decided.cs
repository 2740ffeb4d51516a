using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Tracks the decided slots, and detects those whose outcome the acceptor has missed.
internal sealed partial class AcceptorActor
{
    /// <summary>
    /// Handles an announcement from the ballots' owners that every slot up to these places is decided. An owner makes
    /// only one proposal for a slot, so a vote in the same ballot is for the decided proposal. A vote in another ballot
    /// may be for one that lost.
    /// </summary>
    private void Advance(ReplicaId from, IReadOnlyList<Place> places)
    {
        var learned = new List<Proposal>();
        List<Place>? missing = null;
        foreach (var place in places)
        {
            if (!Validation.IsPlace(place, from))
            {
                _refused++;
                continue;
            }

            ref var row = ref _table.Row(place.Object);
            Raise(ref row, place.Object, place.Ballot, isPromise: false);
            AdvanceByVotes(ref row, place, learned);
            if (row.Decided < place.Slot)
            {
                (missing ??= []).Add(place);
            }
        }

        TellLearner(learned);
        if (missing is not null)
        {
            _context.Role(WPaxosRoles.Learner).Tell(new Missing(from, missing, IsWaitedFor: false), Self);
        }
    }

    private void AdvanceByVotes(ref AcceptorRow row, Place place, List<Proposal> learned)
    {
        while (row.Decided < place.Slot && row.TryGetVote(row.Decided + 1, out var vote) && vote.Ballot == place.Ballot)
        {
            _table.Decide(ref row, place with { Slot = row.Decided + 1 });
            learned.Add(vote.Proposal);
        }
    }

    private void OnDecidedHere(IReadOnlyList<Place> places)
    {
        foreach (var place in places)
        {
            _table.Decide(ref _table.Row(place.Object), place);
        }
    }

    /// <summary>
    /// The next slot of a log advances its watermark, even if the local vote differs or is missing. Later slots wait at
    /// the learner.
    /// </summary>
    private void OnDecided(Decided decided)
    {
        var learned = new List<Proposal>(decided.Proposals.Count);
        foreach (var proposal in decided.Proposals)
        {
            if (!Validation.IsProposal(proposal, decided.From))
            {
                _refused++;
                continue;
            }

            TakeDecided(proposal.Place);
            learned.Add(_table.Rename(proposal));
        }

        TellLearner(learned);
    }

    private void TellLearner(List<Proposal> decided)
    {
        if (decided.Count > 0)
        {
            _context.Role(WPaxosRoles.Learner).Tell(new ExecuteDecided(decided, IsOwn: false), Self);
        }
    }

    private void TakeDecided(Place place)
    {
        ref var row = ref _table.Row(place.Object);
        Raise(ref row, place.Object, place.Ballot, isPromise: false);
        if (place.Slot == row.Decided + 1)
        {
            _table.Decide(ref row, place);
        }
    }

    private void OnCheckpointed(IReadOnlyList<Place> places)
    {
        var writes = new List<JournalWrite>();
        foreach (var place in places)
        {
            _table.Truncate(ref _table.Row(place.Object), place.Object, place.Slot, writes);
        }

        if (writes.Count > 0)
        {
            Persist(writes, this);
        }
    }

    /// <summary>
    /// The learner counts only what it has executed since its start. The votes held here may be older, and would
    /// accumulate over restarts with little work in between. The request is rate-limited, because no checkpoint covers
    /// what the learner has not executed yet.
    /// </summary>
    private void AskCheckpointIfDue()
    {
        if ((_table.SettledBytes >= _options.SnapshotEveryBytes || _table.Settled >= _options.SnapshotEverySlots)
            && Now >= _askAgain)
        {
            _askAgain = Now + _options.ElectionTimeout;
            _context.Role(WPaxosRoles.Learner).Tell(CheckpointWanted.Instance, Self);
        }
    }

    // Votes whose outcome is never announced.

    private void TrackUndecided(ref AcceptorRow row, ObjectKey key)
    {
        if (row.Votes is { IsTracked: false } votes)
        {
            votes.IsTracked = true;
            _tracked.Enqueue(new TrackedObject(key, row.Decided, row.Ballot, Now, NextDeadline()));
            if (!Timers.IsTimerActive(Tick.Instance))
            {
                Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.ElectionTimeout);
            }
        }
    }

    /// <summary>The deadline is randomized, so that one replica takes the object over before the others try.</summary>
    private TimeSpan NextDeadline() =>
        Now + (4 * _options.ElectionTimeout) + (4 * _options.ElectionTimeout * _random.NextDouble());

    private void CheckDeadlines()
    {
        var unsettled = new List<ObjectKey>();
        for (var left = _tracked.Count;
            left > 0 && unsettled.Count < MaxUnsettled && _tracked.TryPeek(out var tracked) && tracked.Until <= Now;
            left--)
        {
            _tracked.Dequeue();
            ref var row = ref _table.Row(tracked.Object);
            if (row.Last > row.Decided)
            {
                var isUnchanged = row.Decided == tracked.Decided && row.Ballot == tracked.Ballot;
                var since = isUnchanged ? tracked.Since : Now;
                if (isUnchanged && !_context.Saturation.MayBeQueued(since, Now))
                {
                    unsettled.Add(tracked.Object);
                }

                _tracked.Enqueue(new TrackedObject(tracked.Object, row.Decided, row.Ballot, since, NextDeadline()));
            }
            else if (row.Votes is { } votes)
            {
                votes.IsTracked = false;
                row.Votes = votes.Count == 0 ? null : votes;
            }
        }

        if (unsettled.Count > 0)
        {
            _context.Role(WPaxosRoles.Owners).Tell(new Unsettled(unsettled), Self);
        }

        if (_tracked.Count == 0)
        {
            Timers.Cancel(Tick.Instance);
        }
    }
}
