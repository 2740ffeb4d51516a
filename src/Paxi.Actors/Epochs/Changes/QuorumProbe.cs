using System.Collections.Immutable;

namespace Paxi.Actors.Epochs;

/// <summary>Checks, before a membership change begins, that enough members are reachable to complete it.</summary>
/// <remarks>
/// All roles restart with each epoch of a change, so nobody leads or owns anything until phase 1 is won again. That
/// also holds for a rollback. Heartbeats do not show who is reachable: they may be rare, and the last one may come from
/// a replica that has just died. So the probe sends phase 1 for a slot that is already decided. Every replica answers
/// with its newest epoch, and votes for nothing.
/// </remarks>
internal sealed class QuorumProbe(
    IEpochHost host, IEpochState state, EpochOptions options, MemberJournals journals, MembershipRules rules)
{
    private const string Timer = "probe";

    /// <summary>The members are probed for this many intervals before the change is refused.</summary>
    private const int Attempts = 6;

    /// <summary>All attempts together last long enough that a paused process is not taken for dead.</summary>
    private static readonly TimeSpan s_minInterval = TimeSpan.FromMilliseconds(250);

    private readonly SortedDictionary<ReplicaId, TimeSpan> _answeredAt = [];
    private TimeSpan? _failingSince;
    private TimeSpan? _probedAt;

    /// <summary>The start time of the change for which the probe has last succeeded.</summary>
    private TimeSpan? _passedChangeStart;

    /// <summary>This is at least half a heartbeat interval, because the answers are rate-limited.</summary>
    private TimeSpan Interval => options.HeartbeatInterval / 2 > s_minInterval ? options.HeartbeatInterval / 2 : s_minInterval;

    public void OnNotice(EpochNotice notice)
    {
        // The sender of an older epoch may have died since, which may be why the in-sync set has changed.
        if (!options.HasInSyncSet || notice.Epoch.Number >= state.Current.Number)
        {
            _answeredAt[notice.From] = host.Now;
        }
    }

    /// <summary>Probes all members unless enough have answered, and schedules the next proposal attempt.</summary>
    /// <param name="joint">The joint epoch of the change.</param>
    /// <param name="since">
    /// Earlier answers do not count. Their sender may have died since, or be back without its journal and its vote.
    /// </param>
    /// <param name="error">Why the change must be refused; null unless the probe has timed out.</param>
    /// <returns>Whether enough members are reachable.</returns>
    public bool Check(Epoch joint, TimeSpan since, out string? error)
    {
        error = null;
        ReplicaId[] members = [.. joint.Before.Union(joint.Voters)];
        ImmutableArray<ReplicaId> reachable =
            [.. members.Where(member => HasAnswered(member, since) || rules.IsCatchingUp(member))];
        var obstacle = rules.CheckQuorums(joint, reachable);

        // Only its silence during all attempts shows that a zone is lost, or that a prefix has stopped already.
        var awaitsSilence = rules.ReliesOnSilence(joint, reachable) && _passedChangeStart != since
            && !(host.Now - _failingSince >= Attempts * Interval);
        if (obstacle is null && !awaitsSilence)
        {
            (_failingSince, _passedChangeStart) = (null, since);
            host.CancelTimer(Timer);
            return true;
        }

        _failingSince ??= host.Now;
        if (host.Now - _failingSince >= Attempts * Interval)
        {
            error = obstacle;
        }
        else if (_probedAt is not { } probedAt || host.Now - probedAt >= Interval / 2)
        {
            _probedAt = host.Now;
            var probe = new EpochPrepare(state.Self, state.Current.Number, Ballot.Zero.Next(state.Self));
            host.Send(members.Where(member => member != state.Self), probe);
            host.StartTimer(Timer, EpochProposer.ProposalDue.Instance, Interval);
        }

        return false;
    }

    /// <summary>Call this when the change has ended.</summary>
    public void Stop()
    {
        (_failingSince, _probedAt) = (null, null);
        host.CancelTimer(Timer);
    }

    private bool HasAnswered(ReplicaId member, TimeSpan since)
    {
        if (member == state.Self)
        {
            return true;
        }

        // A member that has lost its journal cannot vote.
        if (journals.HasLost(member))
        {
            return false;
        }

        // The sender of an old answer may have died since.
        return _answeredAt.TryGetValue(member, out var at) && at >= since && host.Now - at < Attempts * Interval;
    }
}
