using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>The lower bound for the fencing tokens of locks that are restored from a backup or a cold copy.</summary>
/// <param name="Floor">The floor of all locks.</param>
/// <param name="SavedAt">When the records were saved, in microseconds; null if it is not known.</param>
internal sealed record LockFloor(long Floor, long? SavedAt = null)
{
    /// <summary>
    /// The bound for a lock with this saved token. A token above the floor raises only its own lock, because any user
    /// may have written it.
    /// </summary>
    public long Of(long fence, DateTimeOffset now) =>
        ClockFloor.Aged(fence, SavedAt, now) is var known && known > Floor ? ClockFloor.Above(known, now) : Floor;
}
