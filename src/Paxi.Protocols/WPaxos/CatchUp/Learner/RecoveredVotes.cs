using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decisions are stored late, so after a restart of all replicas, an acknowledged write may exist only as votes. This
/// class settles the votes that a starting replica finds in its journal: it has their slots decided again.
/// </summary>
internal sealed class RecoveredVotes(ReplicaContext context, WPaxosOptions options, LearnerTable table)
{
    /// <summary>The limits for the objects that are being settled at a time, and for the size of their votes.</summary>
    private const int MaxSettling = 2048, MaxSettlingBytes = 8 << 20;

    /// <summary>An object that is not settled in this time makes room for the next, and is tried again later.</summary>
    private const int ElectionTimeoutsToSettle = 4;

    /// <summary>This exceeds the deadline in <c>UndecidedVotes</c>, so that the acceptor tries too.</summary>
    private const int ElectionTimeoutsWithoutProgress = 10;

    private readonly Queue<OpenObject> _waiting = new();
    private readonly List<OpenObject> _settling = [];

    /// <summary>The objects whose quorums are out of reach. They are tried again when that may have changed.</summary>
    private readonly List<OpenObject> _blocked = [];
    private VoteSet _reached;
    private TimeSpan? _progressAt;
    private bool _hasTimedOut;

    /// <summary>True if all votes are executed, or the rest cannot be decided, as while a zone is down.</summary>
    public bool AreSettled => Count == (_hasTimedOut ? _blocked.Count : 0);

    private int Count => _waiting.Count + _settling.Count + _blocked.Count;

    /// <summary>Call it after the checkpoints are in the table.</summary>
    public void Load()
    {
        foreach (var votes in WPaxosJournal.ReadVotes(context.Store).Where(vote => IsUnexecuted(vote.Place))
            .GroupBy(static vote => vote.Place.Object, static vote => (vote.Place, vote.Proposal.Size)))
        {
            _waiting.Enqueue(new OpenObject(votes.Last().Place, votes.Sum(static vote => (long)vote.Size)));
        }
    }

    /// <summary>
    /// Asks the router to settle more objects. Call it with each heartbeat, once tables are compared.
    /// </summary>
    /// <param name="reached">The members with which this replica exchanges messages.</param>
    public void Settle(VoteSet reached, TimeSpan now)
    {
        if (Count == 0)
        {
            return;
        }

        if (reached != _reached)
        {
            _reached = reached;
            _blocked.ForEach(_waiting.Enqueue);
            _blocked.Clear();
            _progressAt = _hasTimedOut ? now : _progressAt;
        }

        var countBefore = Count;
        _settling.RemoveAll(open => !IsUnexecuted(open.Last));
        _settling.FindAll(open => open.Deadline <= now).ForEach(_waiting.Enqueue);
        _settling.RemoveAll(open => open.Deadline <= now);
        SettleNext(now);
        var hasQuorum = context.KeyQuorums.Groups.Any(group => group.Quorums.IsPhase2Quorum(reached));
        _progressAt = Count < countBefore || !hasQuorum ? now : _progressAt ?? now;
        if (now - _progressAt > ElectionTimeoutsWithoutProgress * options.ElectionTimeout)
        {
            _hasTimedOut = true;
            _settling.Clear();
            _waiting.Clear();
            _waiting.TrimExcess();
        }
    }

    private void SettleNext(TimeSpan now)
    {
        var next = new List<(ObjectKey, Ballot)>();
        var bytes = _settling.Sum(static open => open.Bytes);
        while (_settling.Count < MaxSettling && bytes < MaxSettlingBytes && _waiting.TryDequeue(out var open))
        {
            if (!IsUnexecuted(open.Last))
            {
                continue;
            }

            var quorums = context.KeyQuorums.Of(open.Last.Object).Quorums;
            if (!quorums.IsPhase1Quorum(_reached) || !quorums.IsPhase2Quorum(_reached))
            {
                _blocked.Add(open);
            }
            else
            {
                _settling.Add(open with { Deadline = now + (ElectionTimeoutsToSettle * options.ElectionTimeout) });
                next.Add((open.Last.Object, open.Last.Ballot));
                bytes += open.Bytes;
            }
        }

        if (next.Count > 0)
        {
            context.Role(WPaxosRoles.Owners).Tell(new Unsettled(next) { AreRecovered = true }, ActorRefs.NoSender);
        }
    }

    private bool IsUnexecuted(Place vote) => vote.Slot > table.Executed(vote.Object);

    /// <summary>An object's last vote, and the size of all its votes.</summary>
    private readonly record struct OpenObject(Place Last, long Bytes, TimeSpan Deadline = default);
}
