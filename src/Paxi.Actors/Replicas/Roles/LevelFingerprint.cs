using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Each envelope (a message between replicas) has a fingerprint, which is a hash of the sender's settings, plus the
/// distance of the sender's <see cref="FeatureLevel"/> from <see cref="FeatureLevel.Revisions"/>. A receiver accepts
/// every level that it can execute. A gateway of release 1f541300 also enables <see cref="FeatureLevel.WriteLimits"/>
/// when it sees that level, so a replica with <c>store.revisions = off</c> must not send it.
/// </summary>
internal static class LevelFingerprint
{
    /// <summary>
    /// A replica without roles sends this value to postpone the comparison until both are in the same epoch.
    /// </summary>
    public const uint Any = 0;

    public static uint Of(uint settings, FeatureLevel level) => unchecked(settings + Offset(level));

    public static bool Matches(uint settings, uint received) =>
        unchecked(received - settings) <= Offset(FeatureLevel.Supported);

    private static uint Offset(FeatureLevel level) => (uint)Math.Max(0, (int)level - (int)FeatureLevel.Revisions);
}
