using Paxi.Actors.Revisions;

namespace Paxi.Actors.Links;

/// <summary>
/// Keeps the log from a replica that could not execute it. Once the voters have agreed on a level above revisions, the
/// fingerprint in an envelope is raised by that level. A replica accepts the levels that it supports, and takes any
/// other for different settings, as release 0.2.0 does. It then ignores the envelope, so it neither executes nor votes.
/// </summary>
internal static class LevelFingerprint
{
    public static uint Of(uint settings, FeatureLevel agreed) => unchecked(settings + Offset(agreed));

    public static bool Matches(uint settings, uint received) =>
        unchecked(received - settings) <= Offset(FeatureLevel.Supported);

    private static uint Offset(FeatureLevel level) => (uint)Math.Max(0, (int)level - (int)FeatureLevel.Revisions);
}
