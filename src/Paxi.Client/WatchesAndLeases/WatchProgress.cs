namespace Paxi.Client.WatchesAndLeases;

/// <summary>Lets a listener ask its watch for a batch that reports progress.</summary>
internal sealed class WatchProgress
{
    private Watch? _watch;
    private long _wanted;

    /// <summary>The highest revision that was asked for.</summary>
    public long Wanted => Interlocked.Read(ref _wanted);

    /// <inheritdoc cref="Watch.FailedAt"/>
    public long FailedAt => Volatile.Read(ref _watch)?.FailedAt ?? long.MaxValue;

    /// <summary>A batch follows as soon as the watch has reached that revision. One caller at a time.</summary>
    public void Ask(long revision)
    {
        Interlocked.Exchange(ref _wanted, Math.Max(Wanted, revision));
        Volatile.Read(ref _watch)?.CatchUp();
    }

    public void Attach(Watch watch) => Interlocked.Exchange(ref _watch, watch);
}
