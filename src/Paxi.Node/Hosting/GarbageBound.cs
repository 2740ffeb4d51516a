namespace Paxi.Node.Hosting;

/// <summary>
/// Triggers garbage collections early. The runtime lets large garbage grow to the size of the live heap, so a replica
/// with 4 GB of 100 KB values would use 8 to 12 GB. An application that embeds a replica does not use this.
/// </summary>
internal static class GarbageBound
{
    /// <summary>Less garbage than this many bytes is left to the runtime.</summary>
    private const long MinBytes = 128 << 20;

    /// <summary>Garbage may grow to the size of the live heap divided by this number.</summary>
    private const int LiveHeapDivisor = 4;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    public static async Task KeepAsync(CancellationToken cancellation)
    {
        var triggeredAfterIndex = -1L;
        while (!cancellation.IsCancellationRequested)
        {
            var last = LastFullCollection();
            var live = last.HeapSizeBytes - last.FragmentedBytes;
            if (last.Index != triggeredAfterIndex
                && IsTooMuch(GC.GetTotalMemory(forceFullCollection: false) - live, live))
            {
                // A background collection pauses threads no longer than one that the runtime starts itself.
                triggeredAfterIndex = last.Index;
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);
            }

            await Task.Delay(PollInterval, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <param name="garbage">Bytes that were allocated since the last collection, most of them garbage.</param>
    /// <param name="live">Bytes that the last collection left.</param>
    internal static bool IsTooMuch(long garbage, long live) => garbage > Math.Max(MinBytes, live / LiveHeapDivisor);

    /// <summary>The last completed full collection.</summary>
    private static GCMemoryInfo LastFullCollection()
    {
        var (background, blocking) = (GC.GetGCMemoryInfo(GCKind.Background), GC.GetGCMemoryInfo(GCKind.FullBlocking));
        return background.Index > blocking.Index ? background : blocking;
    }
}
