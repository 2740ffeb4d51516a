using System.Collections.Immutable;

namespace Paxi.Actors.Journal;

/// <summary>
/// Shares the free space of the journal's disk among the roles of one start. If that space is unknown, everything fits.
/// Thread-safe.
/// </summary>
internal sealed class DiskBudget
{
    private readonly IMeasuredStore? _store;
    private ImmutableArray<Func<long>> _reservations = [];

    internal DiskBudget(IMeasuredStore? store) => _store = store;

    /// <summary>The bytes that the roles have yet to write for commands that are executed already.</summary>
    public long ReservedBytes
    {
        get
        {
            var bytes = 0L;
            foreach (var reservation in _reservations)
            {
                bytes += reservation();
            }

            return bytes;
        }
    }

    internal DiskSpace? Space => _store?.Space;

    /// <summary>Whether a snapshot or checkpoint of this size leaves the space that votes need.</summary>
    public bool Fits(long bytes) => Space is not { } space || bytes <= space.RoomForSnapshots;

    /// <summary>Keeps new writes from taking space that a role will need.</summary>
    /// <param name="bytes">The gateway calls it several times a second, so it should only read counters.</param>
    public void Reserve(Func<long> bytes) => ImmutableInterlocked.Update(ref _reservations, all => all.Add(bytes));

    /// <summary>Explains why a snapshot of this size does not fit; null if it does.</summary>
    public string? FindShortage(long bytes) => Space is { } space && bytes > space.RoomForSnapshots
        ? DiskSpace.Lacks(bytes - space.RoomForSnapshots, "a snapshot")
        : null;

    /// <summary>Reservations refer to their roles, which retained state would keep in memory after an epoch.</summary>
    internal void ReleaseAll() => _reservations = [];
}
