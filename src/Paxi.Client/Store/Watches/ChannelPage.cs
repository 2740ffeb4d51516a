namespace Paxi.Actors.Store;

/// <summary>All changes of one watched range from <paramref name="Start"/> up to <paramref name="End"/>.</summary>
/// <param name="Bytes">The approximate memory that the changes take.</param>
/// <param name="StoreRevision">The store's revision when it answered.</param>
internal readonly record struct ChannelPage(
    IReadOnlyList<KeyChange> Changes, long Bytes, WatchCursor Start, WatchCursor End, long StoreRevision);
