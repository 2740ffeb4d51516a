using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;

namespace Paxi.Actors.Links;

/// <summary>
/// Keeps the log from a replica that could not execute it. Once the voters have agreed on a level above revisions, the
/// fingerprint in an envelope is raised by that level. A replica accepts the levels that it supports, and takes any
/// other for different settings, as release 0.2.0 does. It then ignores the envelope, so it neither executes nor votes.
/// </summary>
internal static class LevelFingerprint
{
    /// <summary>Sent by a replica without roles that leaves the comparison until both are in the same epoch.</summary>
    public const uint Any = 0;

    /// <param name="cluster">The cluster ID, which has the level that applies from the first envelope on.</param>
    public static uint Of(uint settings, FeatureLevel agreed, ulong cluster = 0) =>
        unchecked(settings + Math.Max(Offset(agreed), Offset(BootstrapFeatures.Of(cluster).Level)));

    public static bool Matches(uint settings, uint received) =>
        unchecked(received - settings) <= Offset(FeatureLevel.Supported);

    private static uint Offset(FeatureLevel level) => (uint)Math.Max(0, (int)level - (int)FeatureLevel.Revisions);
}
