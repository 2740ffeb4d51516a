namespace Paxi.Client.WatchesAndLeases;

/// <summary>Which revisions the store of a cluster has. It follows from the protocol.</summary>
internal enum StoreKind
{
    /// <summary>
    /// No revisions; or the contacted replica runs release 0.2.0 and its protocol has no total order.
    /// </summary>
    Plain,

    /// <summary>One revision for the whole store.</summary>
    OneLog,

    /// <summary>A revision for each key.</summary>
    PerKey,
}
