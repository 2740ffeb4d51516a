using Paxi.Actors.StoreGates;

namespace Paxi.Actors.Replicas;

/// <summary>The term and the revision of a replica, which its host reads without a message. Thread-safe.</summary>
internal sealed class ReplicaPosition
{
    private volatile StoreMonitor? _store;
    private uint _term;

    /// <summary>The highest term or ballot number that was reported; 0 before the first.</summary>
    public uint Term => Volatile.Read(ref _term);

    /// <summary>The revision that the replica has executed; 0 until its store is loaded and has revisions.</summary>
    public long Revision => _store?.Revision ?? 0;

    public void Follow(StoreMonitor? store) => _store = store;

    public void RaiseTerm(uint term)
    {
        for (var known = Term; term > known; known = Term)
        {
            Interlocked.CompareExchange(ref _term, term, known);
        }
    }
}
