using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.HPaxos;

/// <content>The coordinator: has majorities decide until it opens its ballot, and watches from then on.</content>
internal sealed partial class VoterActor
{
    /// <summary>Null unless this replica is the coordinator.</summary>
    private Leading? _leading;

    private void Lead(Phase1 phase1, ReportedVotes reported)
    {
        var leading = new Leading(new Phase2(phase1, _context.Quorums), reported);
        (_leading, _reported, _fresh) = (leading, null, (_promised, leading.Slots.Barrier + 1));
        if (_coordinator != _self)
        {
            _logger.Info("{0} coordinates with ballot {1} from slot {2}", _self, _promised, _log.Decided + 1);
        }

        _context.Observer.Led(_self, "", _promised);
        Follow(_self);
        OnTick(leading);
    }

    /// <summary>While the pipeline has room: first what phase 1 found, then what waits.</summary>
    private void ProposeWaiting(Leading leading)
    {
        var slots = leading.Slots;
        while (slots.Open < Classic.Pipeline && CanVote(slots.Last + 1)
            && (slots.HasSlotsToRecover || !_handover.IsDraining)
            && (slots.HasSlotsToRecover ? leading.Found.Choose(slots.Last + 1) : TakeWaiting(slots.Open))
                is { } batch)
        {
            var entry = new LogEntry(slots.Propose(batch, asked: null, Now), _promised, batch);
            leading.Found.DropTo(entry.Slot);
            _context.Links.Broadcast(new Accept(_self, _promised, entry.Slot, slots.Decided, batch));
            _log.Write(entry, new Vote(entry, Offered: null));
        }

        // The count by which a slot is recovered holds for one set of voters, and a joint epoch has two.
        if (!slots.HasSlotsToRecover && _waiting.IsEmpty && !_context.Epoch.IsJoint
            && leading.Contact >= _options.FastQuorum && _contention.IsCalm(Now))
        {
            _open.Opened = new Open(_self, _promised, slots.Last + 1, _log.Decided);
            _open.MarkTaken(slots.Last);
            _context.Observer.Opened(_self, "", _promised, slots.Last + 1);
            Announce(leading);
        }
    }

    private void OnAccepted(Accepted accepted)
    {
        if (_leading is not { Slots: var slots } leading || accepted.Ballot != _promised
            || !slots.Vote(accepted.Slot, _context.Quorums.IndexOf(accepted.From)))
        {
            return;
        }

        while (slots.TakeDecided(out _, out _, out _))
        {
            _classic.Add();
        }

        DecideClassic(slots.Decided);
        Fill();
        if (slots.Open == 0)
        {
            Announce(leading);
        }
    }

    /// <summary>Tells what is decided, and whether the ballot is open.</summary>
    private void Announce(Leading leading) => _context.Links.Broadcast(_open.Opened is { } open
        ? open with { Decided = _log.Decided }
        : new Commit(_self, _promised, leading.Slots.Decided, _fresh.Slot));

    private void OnTick(Leading leading)
    {
        var now = Now;
        if (!IsOpen || _open.Taken <= _log.Decided || leading.Slots.Open > 0)
        {
            leading.Awaited = default;
        }
        else if (leading.Awaited.Slot <= _log.Decided)
        {
            leading.Awaited = (_log.Decided + 1, now);
        }
        else if (now - _context.Saturation.TimeoutStart(leading.Awaited.Since)
            >= _election.RetransmitTimeout + _context.DiskAllowance(Classic.ElectionTimeout))
        {
            Close(_stalls);
            return;
        }

        Detector.Tell(new Beat(_promised));
        Announce(leading);
        SendAgain(leading.Slots, now);
        Fill();
    }

    private void SendAgain(Phase2 slots, TimeSpan now)
    {
        var others = VoteSet.All(_context.Members.Length).Without(_index);
        var before = now - _election.RetransmitTimeout;
        for (var slot = 0L; slots.TryFindSilent(slot + 1, before, now, out slot, out var batch, out var votes);)
        {
            foreach (var member in others.Except(votes))
            {
                _context.Links.Send(
                    _context.Members[member], new Accept(_self, _promised, slot, slots.CommitFor(slot), batch));
            }
        }
    }

    private void OnContact(Leading leading, ContactChanged changed)
    {
        (leading.Contact, _election.RoundTrip) = (changed.Members.Count, changed.RoundTrip);
        if (leading.Contact < _options.FastQuorum)
        {
            Close(_stalls);
        }

        Fill();
    }

    private void OnUnsettled(Unsettled unsettled)
    {
        if (unsettled.Ballot == _promised)
        {
            _open.MarkTaken(unsettled.Slot);
        }
    }

    /// <summary>Ends the ballot, if it is open and this replica coordinates it.</summary>
    private void Close(RoleCounter reason)
    {
        if (_leading is not null && _open.Opened is { } open)
        {
            reason.Add();
            _contention.Closed(_log.Decided + 1 - open.FirstSlot, Now);
            _election.Campaign();
        }
    }

    private sealed class Leading(Phase2 slots, ReportedVotes found)
    {
        /// <summary>Those that the coordinator fills itself.</summary>
        public Phase2 Slots { get; } = slots;

        public ReportedVotes Found { get; } = found;

        /// <summary>How many have acknowledged a heartbeat of this ballot lately.</summary>
        public int Contact { get; set; }

        /// <summary>The open slot that holds up the log; 0 when none does.</summary>
        public (long Slot, TimeSpan Since) Awaited { get; set; }
    }
}
