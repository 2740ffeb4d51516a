namespace Paxi.Client.WatchesAndLeases;

/// <summary>Which revisions the store of a cluster has. It follows from the protocol.</summary>
internal enum StoreKind
{
    /// <summary>No revisions.</summary>
    Plain,

    /// <summary>One revision for the whole store.</summary>
    OneLog,

    /// <summary>A revision for each key.</summary>
    PerKey,
}
