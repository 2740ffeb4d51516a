using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Prevents a replica of an older release from receiving commands that it cannot execute. Each envelope (a message
/// between replicas) has a fingerprint, which is a hash of the sender's settings. Once the voters have agreed on a
/// feature level above <see cref="FeatureLevel.Revisions"/>, the difference is added to it. A replica accepts the
/// levels that it supports. Any other level looks like different settings, so the replica ignores the envelope and
/// neither executes nor votes.
/// </summary>
internal static class LevelFingerprint
{
    /// <summary>
    /// A replica without roles sends this value to postpone the comparison until both are in the same epoch.
    /// </summary>
    public const uint Any = 0;

    /// <param name="cluster">The cluster ID. It encodes the level at which the cluster was bootstrapped.</param>
    public static uint Of(uint settings, FeatureLevel agreed, ulong cluster = 0) =>
        unchecked(settings + Math.Max(Offset(agreed), Offset(BootstrapFeatures.Of(cluster).Level)));

    public static bool Matches(uint settings, uint received) =>
        unchecked(received - settings) <= Offset(FeatureLevel.Supported);

    private static uint Offset(FeatureLevel level) => (uint)Math.Max(0, (int)level - (int)FeatureLevel.Revisions);
}
