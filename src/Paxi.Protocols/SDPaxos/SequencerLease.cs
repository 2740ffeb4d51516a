using Paxi.Actors;

namespace Paxi.Protocols.SDPaxos;

/// <summary>The last read lease granted to a sequencer. Until it expires, no other candidate gets a promise.</summary>
internal sealed class SequencerLease
{
    /// <summary>The highest request that waits for the end of the lease; null if none does.</summary>
    private ViewRequest? _deferred;

    /// <summary>Null if the holder is unknown, as after a restart.</summary>
    public ReplicaId? Holder { get; private set; }

    /// <summary>When the lease expires, on this replica's monotonic clock.</summary>
    public TimeSpan Until { get; private set; } = TimeSpan.MinValue;

    public bool IsHeldByOtherThan(ReplicaId candidate, TimeSpan now) => now < Until && candidate != Holder;

    public void Grant(ReplicaId? holder, TimeSpan until) => (Holder, Until) = (holder, until);

    public void Release() => Grant(null, TimeSpan.MinValue);

    /// <summary>Keeps the request until the lease ends, unless a higher one is waiting.</summary>
    public void Defer(ViewRequest request) => _deferred = _deferred?.View > request.View ? _deferred : request;

    /// <summary>Removes and returns the waiting request; null if there is none.</summary>
    public ViewRequest? TakeDeferred()
    {
        var deferred = _deferred;
        _deferred = null;
        return deferred;
    }
}
