using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Phase 1a of one object: asks its voters for promises, and retransmits until a quorum has promised.
/// </summary>
internal sealed class Preparing : OwnerState
{
    /// <summary>Links queue about a second, so after this many pauses a message is lost even on a busy one.</summary>
    private const int MaxQueuedPauses = 16;

    private readonly IOwnerHost _host;

    /// <summary>When phase 1 began or last made progress. There may be many votes to transfer.</summary>
    private TimeSpan _progressAt;

    /// <summary>The delay before silent members are asked again. It doubles until there is progress.</summary>
    private TimeSpan _retransmitDelay;

    private Preparing(IOwnerHost host, ObjectPhase1 promises, Ballot previous)
    {
        _host = host;
        Promises = promises;
        Previous = previous;
        Lease = new PreviousLease(host, promises.Ballot);
    }

    /// <summary>A message that controls when the ballot is sent.</summary>
    public interface IMessage : INoSerializationVerificationNeeded;

    public ObjectPhase1 Promises { get; }

    public PreviousLease Lease { get; }

    /// <summary>The highest ballot that this replica knew of when it chose its own.</summary>
    public Ballot Previous { get; }

    public bool IsWon => Promises.IsWon(Replica.Quorums.IndexOf(Replica.Self));

    /// <summary>Whether there has been no progress for so long that there is probably no quorum.</summary>
    private bool IsOverdue => _host.Now - Replica.Saturation.TimeoutStart(_progressAt) > _host.Timeout;

    private ReplicaContext Replica => _host.Start.Context;

    /// <summary>The object's voters, and this replica, whose own promise is always needed.</summary>
    private VoteSet MembersToAsk => Replica.KeyQuorums.Of(_host.Start.Object).Voters is var voters
        && Replica.Quorums.IndexOf(Replica.Self) is >= 0 and var self ? voters.With(self) : voters;

    /// <param name="decided">The last slot that the local acceptor knows to be decided.</param>
    public static Preparing Begin(IOwnerHost host, Ballot ballot, Ballot previous, long decided)
    {
        var quorums = host.Start.Context.KeyQuorums.Of(host.Start.Object).Quorums;
        var preparing = new Preparing(host, new ObjectPhase1(ballot, decided, quorums), previous);
        preparing.Start();
        return preparing;
    }

    public void Receive(IMessage message)
    {
        switch (message)
        {
            case RetransmitDue when IsOverdue:
                _host.DropRequestsAndResign();
                break;
            case RetransmitDue:
                Retransmit();
                break;
            case Deferred deferred when deferred.Ballot == Promises.Ballot:
                _host.Timers.Cancel(RetransmitDue.Instance);
                break;
            case Resumed resumed when resumed.Ballot == Promises.Ballot:
                Start();
                break;
            default:
                // The message is about an earlier ballot.
                break;
        }
    }

    public void OnPromise(Promise promise)
    {
        var member = Replica.Quorums.IndexOf(promise.From);
        var outcome = promise.Ballot == Promises.Ballot ? Promises.Add(member, promise) : PromiseOutcome.Ignored;
        if (outcome != PromiseOutcome.Ignored)
        {
            NoteProgress();
        }

        if (outcome == PromiseOutcome.AskNext)
        {
            SendPrepare(VoteSet.Empty.With(member), isFirst: false);
        }

        Lease.OnPromise(promise);
    }

    /// <summary>Asks all voters. The timeouts count from here.</summary>
    private void Start()
    {
        NoteProgress();
        SendPrepare(MembersToAsk, isFirst: true);
        ScheduleRetransmit();
    }

    private void NoteProgress()
    {
        _progressAt = _host.Now;
        _retransmitDelay = _host.Start.Options.RetransmitInterval;
    }

    /// <summary>
    /// Asks the silent members again, but rarely behind a saturated link. Their answers may be large and still in
    /// transit, and each retry causes all of them to be sent again.
    /// </summary>
    private void Retransmit()
    {
        var silent = MembersToAsk.Except(Promises.Complete);
        var queued = VoteSet.Empty;
        foreach (var member in silent)
        {
            var isQueued = _host.Now - _progressAt < MaxQueuedPauses * _retransmitDelay
                && Replica.Saturation.MayBeQueued(_progressAt, _host.Now, Replica.Members[member]);
            queued = isQueued ? queued.With(member) : queued;
        }

        _retransmitDelay *= queued.IsEmpty ? 2 : 1;
        SendPrepare(silent.Except(queued), isFirst: false);
        ScheduleRetransmit();
    }

    private void ScheduleRetransmit() =>
        _host.Timers.StartSingleTimer(RetransmitDue.Instance, RetransmitDue.Instance, _retransmitDelay);

    /// <summary>Requests the next chunk of votes from each member. Members at the same slot share a message.</summary>
    private void SendPrepare(VoteSet members, bool isFirst)
    {
        while (!members.IsEmpty)
        {
            var next = -1L;
            var membersAtSlot = VoteSet.Empty;
            foreach (var member in members)
            {
                var slot = Promises.NextOf(member);
                next = next < 0 ? slot : next;
                membersAtSlot = slot == next ? membersAtSlot.With(member) : membersAtSlot;
            }

            var prepare = new Prepare(Replica.Self, _host.Start.Object, Promises.Ballot, next);
            _host.TellRouter(new Solicit(prepare, membersAtSlot, isFirst));
            members = members.Except(membersAtSlot);
        }
    }

    /// <summary>Router → owner: the ballot was not sent, because the <see cref="Phase1Window"/> is full.</summary>
    public sealed record Deferred(Ballot Ballot) : IMessage;

    /// <summary>Router → owner: the deferred ballot may be sent.</summary>
    public sealed record Resumed(Ballot Ballot) : IMessage;

    private sealed record RetransmitDue : IMessage
    {
        public static readonly RetransmitDue Instance = new();
    }
}
