namespace Paxi.Actors.Store;

/// <summary>
/// Limits the memory of a watch that reads the existing keys of its range page by page. The current page counts against
/// the limit for the buffers of all watches. While those are full, the watch reads small pages, so it never waits for a
/// stalled listener.
/// </summary>
internal sealed class PageReservation(WatchBounds bounds) : IDisposable
{
    private const int SmallPageBytes = 64 << 10;

    private long _bytes;

    /// <summary>The number of keys to read next.</summary>
    public int Limit { get; private set; } = ScanKeys.MaxKeys;

    /// <summary>Replaces the previous page. If it returns false, drop the page and read it again.</summary>
    public bool TryHold(IEnumerable<(string Key, StoreEntry? Entry)> page)
    {
        KeyChange[] keys = [.. page.Select(static key => new KeyChange(key.Key, 0, key.Entry, null))];
        var bytes = WatchBuffer.SizeOf(keys);
        Reserve(0);
        var fits = Limit == 1 || bytes <= SmallPageBytes || bounds.HasRoom(0, bytes);
        Limit = fits && bounds.HasRoom(0, 2L * StoreLimits.PageBytes)
            ? ScanKeys.MaxKeys
            : (int)Math.Max(1, Math.Min(Limit, keys.Length) * (SmallPageBytes / 2) / Math.Max(bytes, 1));
        Reserve(fits ? bytes : 0);
        return fits;
    }

    public void Dispose() => Reserve(0);

    private void Reserve(long bytes)
    {
        bounds.Count(bytes - _bytes);
        _bytes = bytes;
    }
}
