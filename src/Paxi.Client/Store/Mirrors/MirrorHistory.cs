using System.Collections.Immutable;

namespace Paxi.Actors.Store;

/// <summary>
/// What the earlier snapshots of a mirror have shown, where each key has its own log. With it, a replica that lags
/// cannot bring a deleted key back.
/// </summary>
/// <param name="WasReady">Whether a complete scan has ever confirmed the entries.</param>
/// <param name="Deleted">The revisions of the latest deletes.</param>
/// <param name="Order">The keys of <paramref name="Deleted"/>, oldest first.</param>
/// <param name="Bytes">The approximate memory that the deletes take.</param>
internal sealed record MirrorHistory(
    bool WasReady, ImmutableDictionary<string, long> Deleted, ImmutableQueue<string> Order, int Bytes)
{
    private const int MaxBytes = 4 << 20;

    public static MirrorHistory None { get; } =
        new(WasReady: false, ImmutableDictionary.Create<string, long>(StringComparer.Ordinal), [], Bytes: 0);

    public MirrorHistory After(MirrorState state, IReadOnlyList<KeyChange> changes)
    {
        var (deleted, order, bytes) = (Deleted, Order, Bytes);
        foreach (var change in changes.Where(static change => change.Entry is null))
        {
            if (!deleted.ContainsKey(change.Key))
            {
                (order, bytes) = (order.Enqueue(change.Key), bytes + SizeOf(change.Key));
            }

            // A delete in a reset has no revision.
            deleted = deleted.SetItem(change.Key, Math.Max(change.Revision, change.Previous!.ModRevision));
            while (bytes > MaxBytes)
            {
                order = order.Dequeue(out var oldest);
                (deleted, bytes) = (deleted.Remove(oldest), bytes - SizeOf(oldest));
            }
        }

        return new MirrorHistory(WasReady || state == MirrorState.Ready, deleted, order, bytes);
    }

    private static int SizeOf(string key) => 160 + (2 * key.Length);
}
