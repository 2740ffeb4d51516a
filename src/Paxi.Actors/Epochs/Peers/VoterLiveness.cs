using System.Collections.Immutable;
using Paxi.Actors.Links;

namespace Paxi.Actors.Epochs;

/// <summary>
/// Tracks when each voter was last alive, and which voters it reports as unreachable. It has two modes. If the
/// protocol has an in-sync set (<see cref="Lineup"/>), a voter proves that it is alive by echoing a message of this
/// replica, and times out after <see cref="EpochOptions.LeavesOutAfter"/>. Otherwise, if unreachable voters are
/// removed, any heartbeat is proof, and the timeout is <see cref="EpochOptions.UnreachableAfter"/>.
/// </summary>
internal sealed class VoterLiveness(IEpochHost host, IEpochState state, EpochOptions options, LinkSaturation links)
{
    /// <summary>A voter's report is stale after this many heartbeat intervals.</summary>
    private const int RecentIntervals = 4;

    private readonly SortedDictionary<ReplicaId, (TimeSpan AliveAt, ImmutableArray<ReplicaId> Unreachable)>
        _voters = [];
    private TimeSpan _resetAt;
    private TimeSpan _lastInterval;

    /// <summary>The time since the last <see cref="Reset"/>.</summary>
    public TimeSpan ObservedFor => host.Now - _resetAt;

    public void Start()
    {
        Reset();
        _lastInterval = host.Now;
    }

    /// <summary>Restarts every voter's timeout. Each epoch does this, so two removals are a timeout apart.</summary>
    public void Reset()
    {
        _voters.Clear();
        _resetAt = host.Now;
    }

    /// <summary>Detects a pause of this process. The voters were not silent then: their messages are queued.</summary>
    public void OnInterval()
    {
        if (options.HasInSyncSet && host.Now - _lastInterval > 2 * options.HeartbeatInterval)
        {
            Reset();
        }

        _lastInterval = host.Now;
    }

    public void OnHeartbeat(EpochHeartbeat heartbeat)
    {
        var epoch = state.Current;
        var isRelevant = options.HasInSyncSet ? heartbeat.Number >= epoch.Number : options.RemovesUnreachable;
        if (isRelevant && epoch.Voters.Contains(heartbeat.From))
        {
            // With an in-sync set, only an echo proves that the sender is alive.
            var aliveAt = options.HasInSyncSet ? AliveAt(heartbeat.From) : host.Now;
            _voters[heartbeat.From] = (aliveAt, heartbeat.Number == epoch.Number ? heartbeat.Missed : []);
        }
    }

    /// <summary>Records that a voter whose heartbeat has arrived was alive at that time.</summary>
    public void NoteAlive(ReplicaId voter, TimeSpan at)
    {
        if (_voters.TryGetValue(voter, out var known) && at > known.AliveAt)
        {
            _voters[voter] = (at, known.Unreachable);
        }
    }

    /// <summary>The voters that this replica reports as unreachable in its heartbeats.</summary>
    public ImmutableArray<ReplicaId> Unreachable() =>
        (options.RemovesUnreachable || options.HasInSyncSet) && !state.Current.IsJoint && state.IsVoter
            ? [.. state.Current.Voters.Where(IsUnreachable)]
            : [];

    /// <summary>Whether the voter, which may be this replica, reports the other one as unreachable.</summary>
    public bool CannotReach(ReplicaId voter, ReplicaId other) => voter == state.Self
        ? IsUnreachable(other)
        : _voters.TryGetValue(voter, out var known) && known.Unreachable.Contains(other);

    public bool HasReported(ReplicaId voter) => _voters.ContainsKey(voter);

    public bool IsSilentFor(ReplicaId voter, TimeSpan time) =>
        voter != state.Self && host.Now - links.TimeoutStart(AliveAt(voter), voter) >= time;

    public bool WasAliveWithin(ReplicaId voter, TimeSpan time) =>
        voter == state.Self || (_voters.TryGetValue(voter, out var known) && host.Now - known.AliveAt < time);

    /// <summary>The voters that were alive a moment ago, this replica included, in the order of their IDs.</summary>
    public ImmutableArray<ReplicaId> RecentVoters() =>
        [.. state.Current.Voters.Where(voter => WasAliveWithin(voter, RecentIntervals * options.HeartbeatInterval))];

    private bool IsUnreachable(ReplicaId voter) =>
        IsSilentFor(voter, options.HasInSyncSet ? options.LeavesOutAfter : options.UnreachableAfter);

    private TimeSpan AliveAt(ReplicaId voter) => _voters.TryGetValue(voter, out var known) ? known.AliveAt : _resetAt;
}
