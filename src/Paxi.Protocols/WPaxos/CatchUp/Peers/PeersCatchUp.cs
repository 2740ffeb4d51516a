using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Finds out from the heartbeats what this replica has missed, and has the learner fetch it (RepairMessages.cs).
/// <see cref="GapRepair"/> asks for the recent slots, and <see cref="ComparisonSchedule"/> compares whole tables. This
/// class drives both, and determines whether the replica has caught up.
/// </summary>
internal sealed class PeersCatchUp
{
    private readonly ReplicaContext _context;
    private readonly FailureDetector _detector;
    private readonly HeartbeatPace _pace;
    private readonly ComparisonSchedule _comparisons;
    private readonly GapRepair _gaps;
    private readonly OwnAbsence _absence;

    /// <summary>Whether the repairs of the last epoch continue, so that a sweep causes no comparison.</summary>
    private readonly bool _continuesRepairs;

    /// <summary>The learner's last report.</summary>
    private TableKnown _ownTable = new(0, 0, HasCaughtUp: false, Dropped: 0, HasSettled: false);

    /// <summary>The router's last announcements, which each heartbeat repeats.</summary>
    private AnnouncedHere? _announced;

    /// <summary>Whether the learner has caught up with a quorum since the start.</summary>
    private bool _hasQuorumWrites;

    private bool _hasCaughtUp;

    /// <param name="retained">The state of the last epoch, if it was kept.</param>
    public PeersCatchUp(
        ReplicaContext context, WPaxosOptions options, FailureDetector detector, HeartbeatPace pace,
        Retained? retained, TimeSpan now)
    {
        _context = context;
        _detector = detector;
        _pace = pace;
        _absence = retained?.Absence ?? new OwnAbsence(options);
        _absence.IgnoreUpTo(now);
        _hasCaughtUp = TableKnown.HadCaughtUp(context);
        _hasQuorumWrites = _hasCaughtUp && retained is not { HasQuorumWrites: false };
        if (retained is not null && _hasQuorumWrites && AreRecentSlotsEnough(context, retained.Epoch))
        {
            _continuesRepairs = true;
            _comparisons = retained.Comparisons;
            _gaps = retained.Gaps;
            _comparisons.Resume(context);
            _gaps.Resume(context);

            // Heartbeats with empty tables would look equal, and hide for how long the tables have differed.
            _ownTable = retained.OwnTable with { Dropped = 0 };
            return;
        }

        _comparisons = new ComparisonSchedule(context, options);
        _gaps = new GapRepair(context, options, _comparisons);
        if (retained?.OwnTable.Lag == Lag.NotReady)
        {
            // The new learner must find the missing writes again.
            _absence.BeginReturn(now);
        }
    }

    /// <summary>The heartbeat with the digest of this replica's table.</summary>
    public PeerHeartbeat Heartbeat => new(_context.Self, _ownTable.Objects, _ownTable.Digest);

    public long Comparisons => _comparisons.Count;

    public long GapRequests => _gaps.Requests;

    public bool IsCatchingUp
    {
        get
        {
            if (!IsVoter)
            {
                return false;
            }

            // The replica serves no watches yet, or lacks writes that it has missed.
            if (!_hasCaughtUp || _absence.IsReturning || _ownTable.Lag == Lag.NotReady)
            {
                return true;
            }

            // A zone that has started alone is ready for its own keys, and catches up when it reaches the others.
            return !_hasQuorumWrites && _context.KeyQuorums.Groups[0].Quorums.IsPhase2Quorum(_detector.Reached);
        }
    }

    private bool IsVoter => _context.Quorums.IndexOf(_context.Self) >= 0;

    public void Start(TimeSpan now)
    {
        if (!_continuesRepairs)
        {
            _gaps.Start(now);
        }

        PublishLag();
        _context.Role(WPaxosRoles.Owners).Tell(AnnounceDue.Instance);
    }

    public Retained Retain() =>
        new(_context.Epoch.Number, _hasQuorumWrites, _comparisons, _gaps, _absence, _ownTable);

    /// <returns>Whether the message was handled.</returns>
    public bool Receive(ICatchUpMessage message, TimeSpan now)
    {
        switch (message)
        {
            case AnnouncedHere announced:
                _announced = announced;
                _pace.OnActivity(now);
                return true;
            case AnnouncementsChecked result when _detector.Find(result.Announced.From) is { } peer:
                peer.AnnouncedAt = now;
                _comparisons.SetCaughtUp(result, now);
                _gaps.OnChecked(result, now);
                return true;
            case RecentSlots answer:
                _gaps.OnAnswer(answer, now);
                return true;
            case TableKnown known:
                OnTableKnown(known, now);
                return true;
            case TablesCompared result:
                ContinueComparing(result, now);
                return true;
            default:
                return false;
        }
    }

    public void OnTick(TimeSpan now)
    {
        _gaps.OnTick(IsReachable, now);
        _comparisons.Continue(now);
        _absence.OnTick(time => _gaps.AreListedUpTo(time, IsReachable) && !_comparisons.IsComparing, now);

        // The answer is for the next heartbeat, so that a busy learner never delays one.
        AskLearner(now);
    }

    public void OnHeartbeat(PeerHeartbeat heartbeat, TimeSpan now)
    {
        var isEqual = _comparisons.OnHeartbeat(heartbeat, _ownTable, now);
        if (!isEqual)
        {
            _pace.OnActivity(now);
        }

        _gaps.OnHeard(heartbeat.From, isEqual, now);
        ContinueComparing(ended: null, now);
    }

    /// <summary>Such a report has no digest, so the tables may differ.</summary>
    public void OnNoQuorum(ReplicaId peer, TimeSpan now) => _gaps.OnHeard(peer, isEqual: false, now);

    /// <summary>Call this when the failure detector has heard the peer, or has found it unreachable.</summary>
    public void OnReachability(MonitoredPeer peer, bool wasSuspected, TimeSpan now)
    {
        if (peer.IsSuspected && !wasSuspected)
        {
            _comparisons.OnSuspected(peer.Id, now);
        }

        _comparisons.SetReachable(peer.Id, peer.IsReachable);
    }

    /// <summary>A long pause between its own heartbeats shows that this replica was absent.</summary>
    public void OnOwnHeartbeat(TimeSpan now)
    {
        if (!_hasCaughtUp)
        {
            _absence.IgnoreUpTo(now);
        }

        _absence.OnHeartbeat(_detector.HasAnyQuorum, now);
        PublishLag();
    }

    /// <summary>Sends the last announcement again, with this replica's progress in catching up.</summary>
    public void RepeatAnnouncement(ReplicaId peer)
    {
        var member = _context.Quorums.IndexOf(peer);
        if (_announced?.ByMember[member] is { } announced)
        {
            _context.Links.Send(peer, announced with
            {
                HasCaughtUp = _hasQuorumWrites && _ownTable.HasCaughtUp,
                HasSettled = _ownTable.HasSettled && _ownTable.Reached.Contains(member),
            });
        }
    }

    /// <summary>Whether the peers' recent slots can repair what this replica missed in the last epoch.</summary>
    private static bool AreRecentSlotsEnough(ReplicaContext context, long lastEpoch)
    {
        if (!RetainedTables.QuorumsRemain(context))
        {
            return false;
        }

        // A voter that has skipped an epoch or is still fetching has missed more than the recent slots.
        return context.Epoch.Number == lastEpoch + 1
            && context.KeptFromLastEpoch<TableKnown>(nameof(TableKnown)) is { IsFetching: false };
    }

    private void AskLearner(TimeSpan now)
    {
        var silent = _detector.Peers.Where(peer => _detector.IsSilent(peer, now));
        var query = new TableQuery(_comparisons.HasCompared, _comparisons.HavePeersSettled(now), _detector.Reached)
        {
            IsReturning = _absence.IsReturning,
            Silent = [.. silent.Select(static peer => (peer.Id, peer.HeardAt))],
        };
        _context.Role(WPaxosRoles.Learner).Tell(query);
    }

    private void OnTableKnown(TableKnown known, TimeSpan now)
    {
        if (known.Dropped > _ownTable.Dropped)
        {
            _comparisons.WantAll();
        }

        if (known != _ownTable)
        {
            _pace.OnActivity(now);
        }

        _ownTable = known;
        _hasCaughtUp = known.HasCaughtUp;
        _hasQuorumWrites = known.HasCaughtUp && (_hasQuorumWrites || HasWritesOfQuorum(known, now));
        PublishLag();
    }

    private bool HasWritesOfQuorum(TableKnown known, TimeSpan now)
    {
        // With other members than the learner was told of, votes that it has given up may be decidable.
        var hasSettled = known.HasSettled && known.Reached == _detector.Reached;
        return hasSettled && _comparisons.CoversQuorum(now);
    }

    /// <summary>Watchers wait for the comparisons after a start, so those do not wait for the next tick.</summary>
    private void ContinueComparing(TablesCompared? ended, TimeSpan now)
    {
        var hadCompared = _comparisons.HasCompared;
        if (ended is not null)
        {
            _comparisons.OnCompared(ended, now);
        }

        if (IsVoter)
        {
            _comparisons.Continue(now);
        }

        if (_comparisons.HasCompared && !hadCompared)
        {
            AskLearner(now);
        }
    }

    private void PublishLag() => _context.Contact.LacksKeys = IsCatchingUp || _ownTable.Lag != Lag.None;

    private bool IsReachable(ReplicaId id) => _detector.Find(id)!.IsReachable;

    /// <summary>The state that passes to the next epoch.</summary>
    public sealed record Retained(
        long Epoch, bool HasQuorumWrites, ComparisonSchedule Comparisons, GapRepair Gaps, OwnAbsence Absence,
        TableKnown OwnTable);
}
