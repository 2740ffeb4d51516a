namespace Paxi.Actors.Revisions;

/// <summary>
/// Which commands of the store a replica can execute. Each level includes the lower ones, and a command enters the log
/// only after the voters have agreed on its level. To add commands, add a level here, raise <see cref="Supported"/>,
/// and give their codes that level in <see cref="StoreBodies.LevelOf"/>.
/// </summary>
internal enum FeatureLevel : byte
{
    /// <summary>The basic commands of release 0.1.0.</summary>
    Plain = 0,

    /// <summary>Revisions, ranges, conditions and leases, since release 0.2.0.</summary>
    Revisions = 1,

    /// <summary>Retention settings and revision bumps, since release 0.3.0.</summary>
    Retention = 2,

    /// <summary>Revisions of single keys where each key has its own log, since release 0.3.0.</summary>
    PerKey = 3,

    /// <summary>Keys and values within <c>EntryLimits.Large</c> where there is a total order, since 0.3.0.</summary>
    LargeEntries = PerKey,

    /// <summary>Binary keys, bulk deletes and longer transactions, as <c>EntryLimits.Extended</c> allows.</summary>
    Extended = 4,

    /// <summary>Commands with a <c>LeaseScope</c>, for users who are limited to some keys.</summary>
    LeaseScopes = Extended,

    /// <summary>The highest level that this version executes.</summary>
    Supported = Extended,
}
