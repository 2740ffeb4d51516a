using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

/// <summary>
/// The feature level and state machine version that a new cluster may use from its first epoch, without asking its
/// voters whether they support them. A new journal's ID records what its replica supports, and a new cluster's ID
/// records what all bootstrapping voters support. The features are thus decided atomically with the first epoch, and
/// reach every later member.
/// <code>
/// id := 1 (1 bit), level (3 bits), version (8 bits), random (52 bits)
///     | 0 (1 bit), random (63 bits)     no features
/// </code>
/// </summary>
/// <param name="Level">
/// The feature level of the key-value store. This release assumes the highest one, but release 1f541300 reads it.
/// </param>
/// <param name="Version">The version of a custom state machine; 0 for the key-value store.</param>
internal readonly record struct BootstrapFeatures(FeatureLevel Level, byte Version)
{
    private const ulong Flag = 1UL << 63;
    private const int LevelShift = 60;
    private const int VersionShift = 52;

    /// <summary>The features in the ID of a journal or a cluster.</summary>
    public static BootstrapFeatures Of(ulong? id) => id is { } bits && bits >= Flag
        ? new((FeatureLevel)((bits - Flag) >> LevelShift), unchecked((byte)(bits >> VersionShift)))
        : default;

    /// <summary>The features that all these journals support.</summary>
    public static BootstrapFeatures CommonTo(IEnumerable<ulong> journals)
    {
        var all = journals.Select(static id => Of(id)).ToList();
        return new(all.Min(static each => each.Level), all.Min(static each => each.Version));
    }

    /// <summary>Generates the ID of a journal or a cluster. It is never 0, which means "none".</summary>
    public ulong NewId(Random random)
    {
        var bits = (ulong)random.NextInt64(1, long.MaxValue);
        return this == default
            ? bits
            : Flag | ((ulong)Level << LevelShift) | ((ulong)Version << VersionShift) | (bits % (1UL << VersionShift));
    }
}
