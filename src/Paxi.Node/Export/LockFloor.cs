using Paxi.Shared;

namespace Paxi.Node.Export;

/// <summary>Where the fencing tokens of locks continue when their records come back from a file or a copy.</summary>
/// <param name="Floor">The floor of all locks.</param>
/// <param name="SavedAt">When the records were saved, in microseconds; null if it is not known.</param>
internal sealed record LockFloor(long Floor, long? SavedAt = null)
{
    /// <summary>A token above the floor may be a tenant's value, so it moves only its own lock.</summary>
    public long Of(long fence, DateTimeOffset now) =>
        ClockFloor.Aged(fence, SavedAt, now) is var known && known > Floor ? ClockFloor.Above(known, now) : Floor;
}
