namespace Paxi.Actors.Store;

/// <summary>Recognizes the keys and writes of single-key locks without decoding a command.</summary>
internal static class LockMarkers
{
    /// <summary>Ends the key that holds a lock's record.</summary>
    public static ReadOnlySpan<byte> StateSuffix => "/.lock/state"u8;

    /// <summary>Ends the key in which a waiter claims the next turn.</summary>
    public static ReadOnlySpan<byte> ClaimSuffix => "/.lock/next"u8;

    /// <summary>
    /// Whether the encoded commands of a key seem to release a lock, acquire a released one, or change its next waiter.
    /// A holder's value can imitate a release, so only timing may depend on the answer.
    /// </summary>
    public static bool SeemsHandover(ReadOnlySpan<byte> key, ReadOnlySpan<byte> commands) =>
        key.EndsWith(ClaimSuffix) || (key.EndsWith(StateSuffix) && commands.IndexOf(" released "u8) >= 0);
}
