using Paxi.Actors.Store;

namespace Paxi.Actors.Revisions;

/// <summary>Advances the clock of the leases and ends those that are due: a <see cref="TickResult"/>.</summary>
/// <param name="After">It has no effect unless this is the last tick's number; that is 0 before the first.</param>
/// <param name="Elapsed">
/// At least so long ago its sender saw that tick executed. At most one second of it counts.
/// </param>
internal sealed record Tick(long After, TimeSpan Elapsed) : StoreCommand
{
    /// <summary>
    /// What the leases whose time begins with this tick get on top, one second at most. So much of the time in which
    /// this one was under way may be in the <see cref="Elapsed"/> of the next.
    /// </summary>
    public TimeSpan Allowance { get; init; }
}

/// <summary>Of a <see cref="Tick"/>, with or without effect.</summary>
/// <param name="IsBehind">
/// Whether leases are due, or wait for a tick to begin their time: the next one need not wait.
/// </param>
internal sealed record TickResult(long LastTick, long Leases, bool IsBehind) : StoreResult
{
    /// <summary>False when another tick had come first.</summary>
    public bool Counted { get; init; }
}

/// <summary>What a replica needs to know of its store.</summary>
/// <param name="Revision">0 until revisions have begun.</param>
/// <param name="IsBehind">
/// Whether the last tick has left work undone. False after a restore, until the next tick.
/// </param>
internal readonly record struct StoreNotification(long Revision, long LastTick, int Leases, bool IsBehind);
