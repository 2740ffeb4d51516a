using Paxi.Actors.Commands;

namespace Paxi.Actors.Security;

/// <summary>
/// The highest session ID that a client may use. An eviction permanently raises the lowest allowed ID (the floor), so a
/// very high ID would leave none. The ceiling is above every clock-based ID, and rises by the range of new IDs every
/// nine minutes, so a floor that reaches it only delays other clients.
/// </summary>
internal static class SessionCeiling
{
    /// <summary>
    /// A user who is limited to some keys has a ceiling that is 16 ranges lower, so the floor that it can cause leaves
    /// IDs for the other users. In return, the floor that they can cause delays it by less than three hours.
    /// </summary>
    private const ulong Margin = 1UL << 44;

    public static ulong Of(Caller caller, DateTimeOffset now) => SessionIds.AssignedIdBit
        + ((ulong)Math.Clamp(now.ToUnixTimeSeconds(), 0, 4_000_000_000) << 31)
        + (caller.HasKeyGrants ? 0 : Margin);
}
