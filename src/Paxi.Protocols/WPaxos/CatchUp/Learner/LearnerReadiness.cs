using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides whether the learner has caught up, which watches, health checks and sweeps wait for. After a start, it must
/// have compared its table with a peer's, and the votes in the journals must have been decided again.
/// </summary>
internal sealed class LearnerReadiness(
    LearnerContext learner, ExecutedObjects objects, StateFetch fetch, BulkFetch bulk, TableComparer comparer)
{
    private readonly ReplicaContext _context = learner.Replica;
    private readonly RecoveredVotes _recovered = new(learner.Replica, learner.Options, objects.Table);

    /// <summary>Set when a full bulk request of objects is missing, and cleared when all have arrived.</summary>
    private bool _isFarBehind;
    private Lag _lag;

    public bool HasCaughtUp
    {
        get;
        set
        {
            field = value;
            objects.Watches.HasCaughtUp = value;
        }
    }

    /// <summary>
    /// All voters begin an epoch together. If they had to catch up again, none of them would serve watches. So a voter
    /// that had caught up in the previous epoch still counts as caught up.
    /// </summary>
    public bool WasCaughtUp =>
        _context.IsNextEpoch && IsVoter && (objects.Watches.HasCaughtUp || TableKnown.HadCaughtUp(_context));

    private bool IsVoter => _context.Quorums.IndexOf(_context.Self) >= 0;

    private bool HasMissedMany => _isFarBehind && bulk.Missed.AreMany;

    /// <summary>Whether a sweep of this urgency must wait, because it would interrupt the catch-up.</summary>
    public bool DelaysSweep(bool isUrgent) =>
        !HasCaughtUp || (isUrgent ? HasMissedMany : _isFarBehind) || !_recovered.AreSettled;

    public void Start()
    {
        if (!HasCaughtUp)
        {
            _recovered.Load();
        }
    }

    /// <summary>Call this for the query that the role <c>peers</c> sends with each heartbeat.</summary>
    public void Update(TableQuery query, TimeSpan now)
    {
        if (query.HasCompared)
        {
            _recovered.Settle(query.Reached, now);
        }

        if (query.HasCompared && !HasCaughtUp && _recovered.AreSettled && query.HavePeersSettled)
        {
            HasCaughtUp = true;
        }

        var isCopying = bulk.Count > 0 || comparer.IsRunning;
        _isFarBehind = bulk.Count >= BulkFetch.MaxPerRequest || (_isFarBehind && isCopying);
        if (!isCopying)
        {
            bulk.Missed.OnCopyEnded();
        }

        _lag = bulk.Missed.Measure(query, bulk.Wants, now);
        if (IsVoter)
        {
            // Only a voter receives heartbeats, so only a voter can tell that a source is lost.
            bulk.DropLostSources(query.Reached);
        }
    }

    public TableKnown Summary() =>
        new(objects.Table.Objects, objects.Table.Digest, HasCaughtUp, fetch.Dropped + bulk.Dropped,
            _recovered.AreSettled, HasMissedMany ? Lag.NotReady : _lag);
}
