using Paxi.Actors.Epochs;

namespace Paxi.Actors.Compatibility;

/// <summary>
/// Release 0.1.0 counts every unknown message as an error, so later messages are not sent while it may vote.
/// Paxi.Protocols compiles this file too.
/// </summary>
internal static class FirstRelease
{
    /// <summary>A cluster gets its ID when no voter runs release 0.1.0, which cannot join it afterwards.</summary>
    public static bool MayVoteIn(Epoch epoch) => epoch.Identity is null;
}
