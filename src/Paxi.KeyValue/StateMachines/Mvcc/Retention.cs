using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The replicated limits on old versions of keys, and the progress of trimming to them. The commands of
/// <see cref="FeatureLevel.Retention"/> set them.
/// </summary>
internal sealed class Retention
{
    /// <summary>
    /// The highest level of a write that has taken effect, if it is above revisions; otherwise plain.
    /// </summary>
    public FeatureLevel Level { get; set; }

    /// <summary>Null while the configured number applies.</summary>
    public int? MaxVersions { get; set; }

    /// <summary>Null while old versions have no limit of their own.</summary>
    public long? MaxOldVersionBytes { get; set; }

    /// <summary>
    /// The key at which the next <see cref="Trim"/> continues; null when all keys are within the limits.
    /// </summary>
    public byte[]? TrimFrom { get; set; }

    /// <summary>The revision at which the store continued after its last bump or restore, or 0.</summary>
    public long ResetRevision { get; set; }

    /// <summary>Whether the current value of a key may be kept as an old version when it is overwritten.</summary>
    public bool HasRoomFor(in Versions before, StoredKeys keys) =>
        MaxOldVersionBytes is not { } limit || before.IsAbsent
        || keys.OldVersionBytes + BufferWriting.SizeOfBytes(before.Newest.Length) <= limit;

    /// <summary>
    /// Drops the excess versions of the next batch of keys. No write takes the old versions further over their limit,
    /// so one pass over all keys is enough.
    /// </summary>
    public void Trim(StoredKeys keys, int maxVersions)
    {
        if (TrimFrom is null)
        {
            return;
        }

        var walk = keys.Between(TrimFrom, [], isEndless: true);
        TrimFrom = null;
        for (var visited = 0; walk.TryNext(descends: false, out var number); visited++)
        {
            if (visited == StoreLimits.TrimmedKeys)
            {
                TrimFrom = keys.KeyOf(number).ToArray();
                return;
            }

            keys.Trim(number, keys.OldVersionBytes > MaxOldVersionBytes ? 1 : maxVersions);
        }
    }
}

/// <summary>The retention state that the store reports to its replica.</summary>
/// <param name="MaxContentBytes">The store's own bound.</param>
internal readonly record struct RetentionNotification(
    FeatureLevel Level, long OldVersionBytes, bool IsTrimming, long MaxContentBytes, KeyRetentionLimits KeyLimits);
