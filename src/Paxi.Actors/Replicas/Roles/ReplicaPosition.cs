namespace Paxi.Actors.Replicas;

/// <summary>The term and the revision of a replica, which its host reads without a message. Thread-safe.</summary>
internal sealed class ReplicaPosition
{
    private volatile StoreMonitor? _store;
    private uint _term;
    private uint _leader;
    private long _leaderChanges;

    /// <summary>The highest term or ballot number that was reported; 0 before the first.</summary>
    public uint Term => Volatile.Read(ref _term);

    /// <summary>The revision that the replica has executed; 0 until its store is loaded and has revisions.</summary>
    public long Revision => _store?.Revision ?? 0;

    /// <summary>The number of times that a leader was reported after a different leader or no leader.</summary>
    public long LeaderChanges => Volatile.Read(ref _leaderChanges);

    public void ReportLeader(ReplicaId? leader)
    {
        var packed = leader?.Packed ?? 0;
        if (Interlocked.Exchange(ref _leader, packed) != packed && leader is not null)
        {
            Interlocked.Increment(ref _leaderChanges);
        }
    }

    public void Follow(StoreMonitor? store) => _store = store;

    public void RaiseTerm(uint term)
    {
        for (var known = Term; term > known; known = Term)
        {
            Interlocked.CompareExchange(ref _term, term, known);
        }
    }
}
