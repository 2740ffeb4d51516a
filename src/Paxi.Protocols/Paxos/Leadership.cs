using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The leader's work in one ballot: it proposes batches, counts votes, confirms reads and announces decisions. It runs
/// inside the <see cref="LeaderActor"/>.
/// </summary>
/// <param name="waiting">The requests that have no slot yet. They outlive the ballot.</param>
internal sealed class Leadership(
    ReplicaContext context, PaxosOptions options, Phase2 slots, WaitingBatches waiting, Flusher flusher,
    LeaderCounters counters, LeaderHandover handover, ITimerScheduler timers, ITimeProvider clock)
{
    /// <summary>How long a commit index waits for an accept that can carry it.</summary>
    private static readonly TimeSpan CommitDelay = TimeSpan.FromMilliseconds(5);

    private readonly ReplicaId _self = context.Self;
    private readonly int _selfIndex = context.Quorums.IndexOf(context.Self);
    private readonly OpenRounds<ReadRound> _reads = new(context);
    private readonly List<Learn> _decided = [];

    /// <summary>When each member's last vote arrived; null before its first.</summary>
    private readonly TimeSpan?[] _votedAt = new TimeSpan?[context.Members.Length];

    /// <summary>The smallest phase-2 quorum. With the setting <c>thrifty</c>, only it receives the accepts.</summary>
    private readonly VoteSet _thriftyQuorum = context.Quorums.SmallestPhase2(context.Quorums.IndexOf(context.Self));

    /// <summary>
    /// Whether a thrifty leader sends to all members, because one in its quorum did not answer. An ephemeral leader
    /// starts that way, because dueling proposers could otherwise depose each other forever before one of them notices.
    /// </summary>
    private bool _sendsToAll = options.IsEphemeralLeader;
    private TimeSpan? _retransmittedAt = options.IsEphemeralLeader ? clock.MonotonicClock : null;
    private TimeSpan _proposedAt;
    private long _lastReadRound;

    public Ballot Ballot => slots.Ballot;

    public Phase2 Slots => slots;

    /// <summary>The slots and read rounds in flight.</summary>
    public int InFlight => slots.Open + _reads.Count;

    /// <summary>Whether a slot was decided in this ballot.</summary>
    public bool HasDecided { get; private set; }

    /// <summary>The members that have acknowledged a recent heartbeat.</summary>
    public VoteSet Contact { get; set; }

    private ReadFilter Filter => field ??= new ReadFilter(context.OwnStateMachine);

    /// <summary>Fills the pipeline, first with the entries that phase 1 found, and then with queued requests.</summary>
    /// <returns>Whether it sent an accept, which also tells every acceptor what is decided.</returns>
    public bool Fill()
    {
        var hasProposed = false;
        while (InFlight < options.Pipeline)
        {
            if (slots.HasSlotsToRecover)
            {
                Propose(slots.NextRecovered(), clientBatch: null);
                hasProposed = true;
            }
            else if (!waiting.IsEmpty && !handover.IsDraining && IsTimeToPropose())
            {
                hasProposed |= ProposeOrConfirm(waiting.TakeJoined());
            }
            else
            {
                break;
            }
        }

        return hasProposed;
    }

    /// <summary>Counts a vote of this ballot.</summary>
    public void OnAccepted(long votedSlot, int member)
    {
        _votedAt[member] = clock.MonotonicClock;
        if (!slots.Vote(votedSlot, member))
        {
            return;
        }

        HasDecided = true;
        while (slots.TakeDecided(out var slot, out var batch, out var clientBatch))
        {
            _decided.Add(new Learn(slot, Ballot, batch, clientBatch));
        }

        // The local acceptor is told first, so it knows of the decision when the learner's messages reach it.
        if (!Fill())
        {
            SendCommit(toPeers: false);

            // Only reads at other replicas wait for the commit index, so it may wait for the next accept.
            if (slots.Open == 0 && !timers.IsTimerActive(CommitDue.Instance))
            {
                timers.StartSingleTimer(CommitDue.Instance, CommitDue.Instance, CommitDelay);
            }
        }

        var learner = context.Role(PaxosRoles.Learner);
        foreach (var learn in _decided)
        {
            learner.Tell(learn);
        }

        _decided.Clear();
    }

    /// <summary>
    /// Whether recent votes complete a quorum. On a slow link, heartbeats wait behind the accepts that these answer.
    /// </summary>
    public bool IsQuorumVoting()
    {
        var (answering, since) = (Contact, clock.MonotonicClock - options.Detector.ContactTimeout);
        for (var member = 0; member < _votedAt.Length; member++)
        {
            if (_votedAt[member] >= since)
            {
                answering = answering.With(member);
            }
        }

        return context.Quorums.IsPhase2Quorum(answering);
    }

    /// <summary>Counts a confirmation of this ballot. A phase-2 quorum of them shows that nobody else led.</summary>
    public void OnConfirmed(Confirmed confirmed)
    {
        if (_reads.TryCount(confirmed.Round, confirmed.From, out ReadRound? round, out _)
            && context.Quorums.IsPhase2Quorum(round.Answered))
        {
            _reads.End(round);
            counters.Reads += round.Reads.Count;
            var deadline = clock.MonotonicClock + options.ReadTimeout;
            context.Role(PaxosRoles.Learner).Tell(new ReadAt(round.Reads, round.Slot, deadline));
            Fill();
        }
    }

    public void SendCommit(bool toPeers)
    {
        var commit = new Commit(_self, Ballot, slots.Decided, slots.LastRecoveredSlot + 1);
        context.Links.Send(_self, commit);
        if (toPeers)
        {
            context.Links.Broadcast(commit);
        }
    }

    /// <summary>Sends each request that is older than the timeout to the members that have not answered it.</summary>
    public void Retransmit(TimeSpan timeout)
    {
        var now = clock.MonotonicClock;
        if (_reads.AskAgain(now, timeout).Messages is > 0 and var messages)
        {
            _retransmittedAt = now;
            counters.Resent.Add(messages);
        }

        var others = VoteSet.All(context.Members.Length).Without(_selfIndex);
        var slot = 0L;
        while (slots.TryFindOverdue(from: slot + 1, before: now - timeout, now, out slot, out var batch, out var votes))
        {
            _retransmittedAt = now;
            var accept = new Accept(_self, Ballot, slot, slots.CommitFor(slot), batch);
            foreach (var member in others.Except(votes))
            {
                counters.Resent.Add();
                context.Links.Send(context.Members[member], accept);
            }
        }

        _sendsToAll = _retransmittedAt is { } retransmitted
            && (now - retransmitted < options.ElectionTimeout || !_thriftyQuorum.Except(Contact).IsEmpty);
    }

    /// <summary>Puts the requests in flight back into the queue, after the ballot has ended.</summary>
    public void Requeue()
    {
        slots.ForEachUndecidedRequest(batch => waiting.TryAdd(batch, clock.MonotonicClock));
        foreach (var round in _reads.All)
        {
            waiting.TryAdd(round.Reads, clock.MonotonicClock);
        }
    }

    private bool IsTimeToPropose()
    {
        // The cores are idle while a slot waits for disks, so overlapping pays if the next batch is large already.
        var isBatchedByClients = waiting.IsGathered;
        var isEnough = waiting.IsFullBatch || (isBatchedByClients && !context.Store.IsVolatile);
        return flusher.IsDue(Pacing.Wait(InFlight == 0, isEnough, _proposedAt, options.Pace, clock.MonotonicClock));
    }

    /// <summary>
    /// Proposes the writes of a batch, or starts a read round if it has none. Reads wait for the slot of the writes,
    /// but are not stored in it. That slot is decided in this ballot after they arrived, so no higher ballot had been
    /// elected when they arrived.
    /// </summary>
    /// <returns>Whether there was a write, and so a slot.</returns>
    private bool ProposeOrConfirm(Batch clientBatch)
    {
        var writes = Filter.WithoutReads(clientBatch);
        if (!writes.IsNoOp)
        {
            Propose(writes, clientBatch);
            return true;
        }

        _proposedAt = clock.MonotonicClock;
        var confirm = new Confirm(_self, Ballot, ++_lastReadRound);
        var readSlot = Math.Max(slots.Decided, slots.LastRecoveredSlot);
        _reads.Add(new ReadRound(confirm, clientBatch, readSlot) { SentAt = _proposedAt });
        SendToAcceptors(confirm);
        return false;
    }

    /// <param name="batch">The writes to store in the slot.</param>
    /// <param name="clientBatch">The request to answer, with its reads; null for an entry that phase 1 found.</param>
    private void Propose(Batch batch, Batch? clientBatch)
    {
        _proposedAt = clock.MonotonicClock;
        var slot = slots.Propose(batch, clientBatch, _proposedAt);
        counters.AddSlot((clientBatch ?? batch).Count);
        SendToAcceptors(new Accept(_self, Ballot, slot, slots.Decided, batch));
    }

    private void SendToAcceptors(IWireMessage message)
    {
        context.Links.Send(_self, message);
        if (options.IsThrifty && !_sendsToAll)
        {
            foreach (var member in _thriftyQuorum.Without(_selfIndex))
            {
                context.Links.Send(context.Members[member], message);
            }
        }
        else
        {
            context.Links.Broadcast(message);
        }
    }

    /// <summary>No accept has carried the commit index in time.</summary>
    public sealed record CommitDue : INoSerializationVerificationNeeded
    {
        public static readonly CommitDue Instance = new();
    }

    /// <summary>Reads for which the leader checks that it still leads. Rounds may end in any order.</summary>
    private sealed class ReadRound(Confirm confirm, Batch reads, long slot) : Round(confirm.Round, confirm)
    {
        public Batch Reads => reads;

        /// <summary>The last slot that may have been decided when they arrived. It must be executed first.</summary>
        public long Slot => slot;
    }
}
