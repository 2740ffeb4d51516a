using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides whether the learner has caught up, which watches, health checks and sweeps wait for. After a start, it must
/// have compared its table with a peer's, and the votes in the journals must have been decided again.
/// </summary>
internal sealed class LearnerReadiness(
    ReplicaContext context, LearnerTable table, ObjectChanges changes, StateFetch fetch, BulkFetch bulk,
    TableComparer comparer, RecoveredVotes recovered)
{
    /// <summary>Set when a full bulk request of objects is missing, and cleared when all have arrived.</summary>
    private bool _isFarBehind;
    private Lag _lag;

    public bool HasCaughtUp { get; set => changes.HasCaughtUp = field = value; }

    private bool HasMissedMany => _isFarBehind && bulk.Missed.AreMany;

    /// <summary>Whether a sweep of this urgency must wait, because it would interrupt the catch-up.</summary>
    public bool DelaysSweep(bool isUrgent) =>
        !HasCaughtUp || (isUrgent ? HasMissedMany : _isFarBehind) || !recovered.AreSettled;

    public void Start()
    {
        if (!HasCaughtUp)
        {
            recovered.Load();
        }
    }

    /// <summary>Call this for the query that the role <c>peers</c> sends with each heartbeat.</summary>
    public void Update(TableQuery query, TimeSpan now)
    {
        if (query.HasCompared)
        {
            recovered.Settle(query.Reached, now);
        }

        if (query.HasCompared && !HasCaughtUp && recovered.AreSettled && query.HavePeersSettled)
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
        if (context.Quorums.IndexOf(context.Self) >= 0)
        {
            // Only a voter receives heartbeats, so only a voter can tell that a source is lost.
            bulk.DropLostSources(query.Reached);
        }
    }

    public TableKnown Summary() =>
        new(table.Objects, table.Digest, HasCaughtUp, fetch.Dropped + bulk.Dropped, recovered.AreSettled,
            HasMissedMany ? Lag.NotReady : _lag);
}
