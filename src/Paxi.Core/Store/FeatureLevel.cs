namespace Paxi.Actors.Store;

/// <summary>
/// The steps in which the commands of the store were introduced. Each level includes the lower ones, and the
/// <see cref="StoreCommandTable"/> names the level of each command. Every supported release executes all of them, so
/// a gateway admits them without asking its peers.
/// </summary>
/// <remarks>
/// The numbers are in snapshots and cluster IDs, and in the messages of release 1f541300. Levels from 6 on are values
/// of <c>Epoch.Level</c>. CONTRIBUTING.md says how to add one.
/// </remarks>
internal enum FeatureLevel : byte
{
    /// <summary>The basic commands, such as get and set.</summary>
    Plain = 0,

    /// <summary>Revisions, ranges, conditions and leases.</summary>
    Revisions = 1,

    /// <summary>Retention settings and revision bumps.</summary>
    Retention = 2,

    /// <summary>Revisions of single keys where each key has its own log.</summary>
    PerKey = 3,

    /// <summary>Keys and values within <c>EntryLimits.Large</c> where there is a total order.</summary>
    LargeEntries = PerKey,

    /// <summary>Binary keys, bulk deletes and longer transactions, as <c>EntryLimits.Extended</c> allows.</summary>
    Extended = 4,

    /// <summary>Commands with a <c>LeaseScope</c>, for users who are limited to some keys.</summary>
    LeaseScopes = Extended,

    /// <summary>Limits on what a key retains, such as a <c>VersionLimit</c>, where each key has its own log.</summary>
    WriteLimits = 5,

    /// <summary>The highest level that this version executes.</summary>
    Supported = WriteLimits,
}
