using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.HPaxos;

/// <content>What the journal, the learner and a change of the members have to say to the log.</content>
internal sealed partial class VoterActor
{
    private bool HandleLog(object message)
    {
        var decided = _log.Decided;
        switch (message)
        {
            case RolesStarted:
                _log.Handle(message);
                _election.Start(isNew: _promised.IsZero);
                break;
            case Persisted { Token: Ballot promised }:
                _context.Observer.Promised(_self, "", promised);
                break;
            case Persisted { Token: Prepare prepare }:
                SendPromise(prepare);
                break;
            case Persisted { Token: LogEntry repeated }:
                Answer(repeated, offered: null);
                break;
            case Persisted { Token: DurableTo durable }:
                _context.Role(HPaxosProtocol.Log.Sync).Tell(durable);
                break;
            case SyncQuery query:
                _context.Links.Send(query.From, new SyncAnswer(_self, query.Round, HighestLiveVote(), _promised));
                break;
            case DurableQuery query:
                OnDurableQuery(query);
                break;
            case LearnedTo learned:
                OnLearnedTo(learned.Slot);
                break;
            case LearnerLate:
                Learner.Tell(LearnerQuery.Instance);
                break;
            case var _ when _log.Handle(message):
                if (_log.Decided > decided)
                {
                    OnCaughtUp();
                }

                break;
            default:
                return false;
        }

        return true;
    }

    private void OnCaughtUp()
    {
        if (_election.OnCaughtUp(_log.Decided))
        {
            _reported!.DropTo(_log.Decided);
        }
        else if (_leading is not null && (!IsOpen || _leading.Slots.Open > 0))
        {
            // Others have decided a slot that is this coordinator's to fill, perhaps with another batch.
            _election.Campaign();
        }

        DecideFast();
        Fill();
    }

    /// <summary>Log and learner part around a snapshot; whichever is ahead brings the other up.</summary>
    private void OnLearnedTo(long executed)
    {
        if (executed > _log.Decided)
        {
            Learner.Tell(LogBehind.Instance);
        }
        else if (executed < _log.Decided && executed >= _log.Truncated && !_election.IsInstalling)
        {
            var entries = _log.Read(executed + 1, _log.Decided, LogKeeper.ChunkBytes);
            foreach (var entry in entries)
            {
                Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch));
            }

            if (entries is [.., var last] && last.Slot < _log.Decided)
            {
                Learner.Tell(LearnerQuery.Instance);
            }
        }
    }

    private void OnDurableQuery(DurableQuery query)
    {
        if (_log.Decided < query.Slot)
        {
            Learner.Tell(LearnerQuery.Instance);
            return;
        }

        if (query.Promised > _promised)
        {
            Join(query.Promised);
        }

        // That the slots are decided must be on the disk too: among other voters a count of votes does not tell it.
        JournalWrite[] watermark = _log.TryGet(_log.Decided, out var last)
            ? [LogJournal.Vote(last.Slot, last.Ballot, commit: last.Slot, last.Batch)]
            : [];
        _context.Journal.Tell(new Persist(watermark, new DurableTo(query.Slot)));
    }
}
