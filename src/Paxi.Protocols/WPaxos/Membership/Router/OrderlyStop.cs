using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Prepares a replica for an orderly stop, so that no request waits for a failure timeout. The replica finishes its
/// transactions, hands over its recently used objects, tells its peers to treat it as failed, and forwards what is
/// still in transit to it. It keeps voting throughout. Objects move by phase 1 as always, so any step may be lost,
/// repeated or cut short without affecting safety.
/// </summary>
internal sealed class OrderlyStop(
    RouterContext router, OwnerPool owners, Coordinator coordinator, VoteRounds votes, Announcer announcer,
    OwnerLeases leases)
{
    /// <summary>The limit for the objects that are handed over. The others move when they are requested.</summary>
    public const int MaxObjects = OwnerTable.MaxRecentReads;

    /// <summary>
    /// Limits concurrent handovers, which delay other requests at the <see cref="KeyVoters.Successor"/>.
    /// </summary>
    private const int MaxMoving = 128;

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(2);

    private readonly Queue<ObjectKey> _toHandOver = new();
    private readonly List<(ObjectKey Object, ReplicaId To, TimeSpan SentAt)> _moving = [];
    private readonly List<(ObjectKey[] Objects, OwnedRequest Request)> _deferred = [];
    private readonly List<IActorRef> _askers = [];
    private Step _step;
    private TimeSpan _beganAt;
    private TimeSpan _drainUntil;

    private enum Step : byte
    {
        Running,
        EndingTransactions,
        HandingOver,
        Draining,
        Done,
    }

    private bool IsBeforeAnnouncement => _step is Step.EndingTransactions or Step.HandingOver;

    public void Receive(object message, IActorRef sender)
    {
        switch (message)
        {
            case HandOver:
                // Unlike a Handover, which is about one object, this says that the replica is about to stop.
                Begin(sender);
                break;
            case Poll:
                Advance();
                break;
            default:
                throw new UnreachableException($"{message.GetType().Name} is not a message of an orderly stop");
        }
    }

    /// <param name="asker">Gets <see cref="HandedOver"/> when the replica can stop without delaying a request.</param>
    private void Begin(IActorRef asker)
    {
        leases.End();
        _askers.Add(asker);
        if (_step == Step.Running)
        {
            _step = Step.EndingTransactions;
            _beganAt = router.Now;
            router.Neighbours.IsStopping = true;
            router.Timers.StartPeriodicTimer(Poll.Instance, Poll.Instance, s_pollInterval);
        }

        Advance();
    }

    /// <summary>
    /// Holds a new transaction until the announcement. Here it would lose its objects halfway, and the successor would
    /// send it back.
    /// </summary>
    /// <returns>False if the transaction can be routed now.</returns>
    public bool TryDefer(ObjectKey[] objects, OwnedRequest request)
    {
        if (IsBeforeAnnouncement)
        {
            owners.Waiting += request.Batch.Count;
            _deferred.Add((objects, request));
        }

        return IsBeforeAnnouncement;
    }

    private void Advance()
    {
        var groups = router.Neighbours.Groups;
        var hasSuccessor = router.Quorums.IndexOf(router.Self) >= 0
            && groups.Any(static voters => voters.Successor is not null);

        // The successor for each rule's keys; null where phase 1 is impossible.
        var successors = Array.ConvertAll(groups, static voters => voters.CanPrepare ? voters.Successor : null);
        var elapsed = router.Now - _beganAt;

        // The second half of the time is reserved for the announcement and the last requests.
        var mayHandOver = hasSuccessor && successors.Any(static successor => successor is not null)
            && elapsed < HandOver.Timeout / 2;
        if (_step == Step.EndingTransactions && (coordinator.IsIdle || !mayHandOver))
        {
            _step = Step.HandingOver;
            announcer.AnnounceAll();

            // With fixed owners, nothing is handed over, because all peers choose the same substitute.
            foreach (var key in owners.Table.RecentlyUsed().Take(router.FixedOwners is null ? MaxObjects : 0))
            {
                _toHandOver.Enqueue(key);
            }
        }

        if (_step == Step.HandingOver
            && !(mayHandOver && SendHandovers(key => successors[router.VotersOf(key).Group.Index])))
        {
            Announce();
        }

        if (_step == Step.Draining && (!hasSuccessor || IsDrained() || elapsed >= HandOver.Timeout))
        {
            _step = Step.Done;
            router.Timers.Cancel(Poll.Instance);
            announcer.AnnounceAll();
        }

        if (_step == Step.Done)
        {
            _askers.ForEach(asker => asker.Tell(HandedOver.Instance, router.Actor));
            _askers.Clear();
        }
    }

    /// <summary>
    /// Tells the peers to treat this replica as failed. This follows the handover, because each peer with a request
    /// would otherwise compete for the busy objects, and might move them to another zone.
    /// </summary>
    public void Announce()
    {
        if (!IsBeforeAnnouncement)
        {
            return;
        }

        _step = Step.Draining;
        _drainUntil = router.Now + router.Options.HeartbeatInterval + router.Neighbours.EstimatedRoundTrip;
        router.Neighbours.HasAnnouncedStop = true;
        router.Tell(WPaxosRoles.Peers, AnnounceStop.Instance);
        foreach (var (objects, request) in _deferred)
        {
            owners.Waiting -= request.Batch.Count;
            coordinator.Submit(objects, request);
        }

        _deferred.Clear();
    }

    /// <returns>Whether any handover is still in progress.</returns>
    private bool SendHandovers(Func<ObjectKey, ReplicaId?> successorOf)
    {
        _moving.RemoveAll(moving => !owners.Table[moving.Object].IsOwned || successorOf(moving.Object) is null);
        for (var index = 0; index < _moving.Count; index++)
        {
            var (key, to, sentAt) = _moving[index];
            if (successorOf(key) is { } successor
                && (to != successor || router.Now - sentAt >= router.Options.RetransmitInterval))
            {
                _moving[index] = Send(key, successor);
            }
        }

        while (_moving.Count < MaxMoving && _toHandOver.TryDequeue(out var key))
        {
            if (owners.Table[key].IsOwned && successorOf(key) is { } successor)
            {
                router.Counts.Handovers.Add();
                _moving.Add(Send(key, successor));
            }
        }

        return _moving.Count > 0;
    }

    private (ObjectKey, ReplicaId, TimeSpan) Send(ObjectKey key, ReplicaId successor)
    {
        router.Replica.Links.Send(successor, new Handover(router.Self, key, owners.Table[key].Ballot));
        return (key, successor, router.Now);
    }

    /// <summary>Whether the peers' last requests have had time to arrive, and nothing waits here.</summary>
    private bool IsDrained() =>
        router.Now >= _drainUntil && owners.Waiting == 0 && !votes.HasWanted && coordinator.IsIdle;

    public sealed record Poll : INoSerializationVerificationNeeded
    {
        public static readonly Poll Instance = new();
    }
}
