namespace Paxi.Actors.Store;

// Level 1 needs only a majority in a cluster that has had its ID since epoch 1. Only a write enables the larger limits
// of a level; until then, a Get or a read-only transaction that needs them fails with TooLarge.
//
// In per-object protocols, these commands enable level 3: a Put, DeleteRange or Scan of a single key; a transaction
// that compares a revision, a lease or a version other than 0, or that has a Put with a lease or a Scan with bounds on
// revisions; watches; and leases. KeyRevisionTests checks this list.

/// <summary>
/// Which commands of the store a replica can execute. Each level includes the lower ones, and a command enters the log
/// only after the voters have agreed on its level. The command's entry in the <see cref="StoreCommandTable"/> names it.
/// </summary>
/// <remarks>
/// This list is complete, because <c>BootstrapFeatures</c> stores a level in three bits. Levels from 6 on are values of
/// <c>Epoch.Level</c>. CONTRIBUTING.md says how to add one.
/// </remarks>
internal enum FeatureLevel : byte
{
    /// <summary>The basic commands, which need no agreement.</summary>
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
