namespace Paxi.Actors.Store;

/// <summary>Lets a listener ask its watch for a batch that reports progress, and see whether it is stuck.</summary>
internal sealed class WatchProgress
{
    private Action? _onAsked;
    private long _wanted;
    private long _failedAt = long.MaxValue;

    /// <summary>The highest revision that was asked for.</summary>
    public long Wanted => Interlocked.Read(ref _wanted);

    /// <summary>
    /// Where each key has its own log, when the watch's reads began to fail, in ticks of
    /// <see cref="StoreClientBase.Now"/>. It is the maximum while they succeed.
    /// </summary>
    public long FailedAt => Volatile.Read(ref _failedAt);

    /// <summary>A batch follows as soon as the watch has reached that revision. One caller at a time.</summary>
    public void Ask(long revision)
    {
        Interlocked.Exchange(ref _wanted, Math.Max(Wanted, revision));
        Volatile.Read(ref _onAsked)?.Invoke();
    }

    /// <summary>Called by each new watch, which replaces the previous one.</summary>
    public void Attach(Action onAsked)
    {
        ClearFailure();
        Interlocked.Exchange(ref _onAsked, onAsked);
    }

    public void RecordFailure(long now) => Volatile.Write(ref _failedAt, Math.Min(FailedAt, now));

    public void ClearFailure() => Volatile.Write(ref _failedAt, long.MaxValue);
}
