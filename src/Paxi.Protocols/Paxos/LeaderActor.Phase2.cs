using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Paxos;

/// <content>Leading.</content>
internal sealed partial class LeaderActor
{
    /// <summary>How long a watermark waits for an accept to ride on.</summary>
    private static readonly TimeSpan CommitDelay = TimeSpan.FromMilliseconds(5);

    private readonly List<Learn> _decided = [];

    private ReadFilter Filter => field ??= new ReadFilter(_context.OwnStateMachine);

    private void Lead(Phase1 phase1)
    {
        var slots = new Phase2(phase1, _context.Quorums);
        var leading = new Leading(slots, new OpenRounds<ReadRound>(_context), _context.Quorums.SmallestPhase2(_index));
        if (_options.IsEphemeralLeader)
        {
            // Rivals may depose it before it finds one of its few silent, and so each of them, for ever.
            (leading.WidenedAt, leading.IsWidened) = (Now, true);
        }

        _leading = leading;
        Timers.CancelAll();
        _log.Info("{0} leads with ballot {1} from slot {2}", _self, slots.Ballot, slots.Decided + 1);
        _context.Observer.Led(_self, "", slots.Ballot);
        TellLeader(slots.Ballot);
        _context.Role(PaxosRoles.Reader).Tell(new LeadershipWon(slots.Ballot, slots.Barrier), Self);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.HeartbeatInterval);
        Fill(leading);
        OnTick(leading);
    }

    /// <summary>Proposes while the pipeline has room: first what phase 1 left, then what waits.</summary>
    /// <returns>Whether an accept has told the acceptors, the own one too, what is decided.</returns>
    private bool Fill(Leading leading)
    {
        var slots = leading.Slots;
        var hasProposed = false;
        while (leading.Open < _options.Pipeline)
        {
            if (slots.HasRecovered)
            {
                Propose(leading, slots.NextRecovered(), asked: null);
                hasProposed = true;
            }
            else if (!_waiting.IsEmpty && IsTimeToPropose(leading))
            {
                hasProposed |= Serve(leading, _waiting.TakeJoined());
            }
            else
            {
                break;
            }
        }

        return hasProposed;
    }

    private bool IsTimeToPropose(Leading leading)
    {
        // While a slot waits for disks the cores are free, so overlapping pays where the next one has company already.
        var isEnough = _waiting.IsFullBatch || (_waiting.IsGathered && !_context.Store.IsVolatile);
        return _flusher.IsDue(Pacing.Wait(leading.Open == 0, isEnough, leading.ProposedAt, _options.Pace, Now));
    }

    /// <summary>Reads wait for the slot of the writes that came with them. They need no place in it: it is decided after they came, in this ballot, so nobody else led when they came.</summary>
    /// <returns>Whether there was a write, and so a slot.</returns>
    private bool Serve(Leading leading, Batch asked)
    {
        var writes = Filter.WithoutReads(asked);
        if (writes.IsNoOp)
        {
            Confirm(leading, asked);
            return false;
        }

        Propose(leading, writes, asked);
        return true;
    }

    private void Propose(Leading leading, Batch batch, Batch? asked)
    {
        leading.ProposedAt = Now;
        var slot = leading.Slots.Propose(batch, asked, leading.ProposedAt);
        var commands = (asked ?? batch).Count;
        _proposed++;
        _commands += commands;
        PaxosMetrics.BatchCommands.Record(commands, _tag);
        Ask(leading, new Accept(_self, leading.Slots.Ballot, slot, leading.Slots.Decided, batch));
    }

    /// <summary>The own acceptor and the others; a thrifty leader asks as few as are enough.</summary>
    private void Ask(Leading leading, IWireMessage question)
    {
        _context.Links.Send(_self, question);
        if (_options.IsThrifty && !leading.IsWidened)
        {
            foreach (var member in leading.Thrifty.Without(_index))
            {
                _context.Links.Send(_context.Members[member], question);
            }
        }
        else
        {
            _context.Links.Broadcast(question);
        }
    }

    private void OnAccepted(Accepted accepted)
    {
        var member = _context.Quorums.IndexOf(accepted.From);
        if (member < 0)
        {
            _refused.Add();
            return;
        }

        if (_leading is { } leading && leading.Slots.Ballot == accepted.Ballot && leading.Slots.Vote(accepted.Slot, member))
        {
            Decide(leading);
        }
    }

    /// <summary>
    /// Tells what is decided: the own acceptor before the own learner, so that whatever the learner makes of it finds an acceptor that knows (see
    /// <see cref="Learned"/>).
    /// </summary>
    private void Decide(Leading leading)
    {
        while (leading.Slots.TakeDecided(out var slot, out var batch, out var asked))
        {
            _decided.Add(new Learn(slot, leading.Slots.Ballot, batch, asked));
        }

        if (!Fill(leading))
        {
            TellCommit(leading, toPeers: false);
            CommitSoon(leading);
        }

        _lost = 0;
        var learner = _context.Role(PaxosRoles.Learner);
        foreach (var learn in _decided)
        {
            learner.Tell(learn, Self);
        }

        _decided.Clear();
    }

    /// <summary>
    /// The watermark mostly rides on the next accept; only when none comes for a moment does it cost a message. Nobody waits for it but reads at other replicas.
    /// </summary>
    private void CommitSoon(Leading leading)
    {
        if (leading.Slots.Open == 0 && !Timers.IsTimerActive(CommitDue.Instance))
        {
            Timers.StartSingleTimer(CommitDue.Instance, CommitDue.Instance, CommitDelay);
        }
    }

    private void OnCommitDue()
    {
        if (_leading is { Slots.Open: 0 } leading)
        {
            TellCommit(leading, toPeers: true);
        }
    }

    private void TellCommit(Leading leading, bool toPeers)
    {
        var slots = leading.Slots;
        var commit = new Commit(_self, slots.Ballot, slots.Decided, slots.Barrier + 1);
        _context.Links.Send(_self, commit);
        if (toPeers)
        {
            _context.Links.Broadcast(commit);
        }
    }

    private void OnTick(Leading leading)
    {
        _context.Role(KernelRoles.Detector).Tell(new Beat(leading.Slots.Ballot), Self);
        TellCommit(leading, toPeers: true);
        ConfirmAgain(leading);
        SendAgain(leading);
    }

    /// <summary>To every acceptor that has not voted, for each slot that has waited too long; a thrifty leader turns to all of them until its few answer again.</summary>
    private void SendAgain(Leading leading)
    {
        var now = Now;
        var slots = leading.Slots;
        var all = VoteSet.All(_context.Members.Length);
        for (long from = 0;
            slots.TryFindSilent(from, now - _election.RetransmitTimeout, now, out var slot, out var batch, out var votes);
            from = slot + 1)
        {
            leading.WidenedAt = now;
            var accept = new Accept(_self, slots.Ballot, slot, slots.Decided, batch);
            foreach (var member in all.Except(votes).Without(_index))
            {
                _resent.Add();
                _context.Links.Send(_context.Members[member], accept);
            }
        }

        leading.IsWidened = leading.WidenedAt is { } widened
            && (now - widened < _options.ElectionTimeout || !leading.Thrifty.Except(leading.Contact).IsEmpty);
    }

    private sealed record CommitDue : INoSerializationVerificationNeeded
    {
        public static readonly CommitDue Instance = new();
    }

    private sealed class Leading(Phase2 slots, OpenRounds<ReadRound> reads, VoteSet thrifty)
    {
        public Phase2 Slots { get; } = slots;

        public OpenRounds<ReadRound> Reads { get; } = reads;

        /// <summary>The number of the last round of reads.</summary>
        public long LastRead { get; set; }

        /// <summary>Slots and rounds of reads under way.</summary>
        public int Open => Slots.Open + Reads.Count;

        public TimeSpan ProposedAt { get; set; }

        /// <summary>Whom a thrifty leader asks.</summary>
        public VoteSet Thrifty { get; } = thrifty;

        /// <summary>Who has acknowledged a heartbeat lately.</summary>
        public VoteSet Contact { get; set; }

        /// <summary>Thrifty, but its few were silent: ask all.</summary>
        public bool IsWidened { get; set; }

        public TimeSpan? WidenedAt { get; set; }

        /// <summary>Hands out what this replica was asked for and has not got done.</summary>
        public void TakeAsked(Action<Batch> take)
        {
            Slots.TakeAsked(take);
            foreach (var round in Reads.All)
            {
                take(round.Reads);
            }
        }
    }
}
