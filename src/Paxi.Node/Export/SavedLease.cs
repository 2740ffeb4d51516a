using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>The lease of a key in an <see cref="ExportFile"/>. The default is no lease.</summary>
/// <param name="TimeToLive">What was granted, not what remained. It is zero if the file does not say.</param>
internal readonly record struct SavedLease(long Id, TimeSpan TimeToLive)
{
    /// <summary>Where each key has its own log, the ID contains the time to live.</summary>
    public static SavedLease OfSingleKey(long id) => new(id, KeyLeases.TimeToLiveOf(id));
}
