using Paxi.Bench.Loads;

namespace Paxi.Bench.Comparisons;

/// <summary>A replica and its client, both inside this process.</summary>
internal interface IEmbeddedNode : IAsyncDisposable
{
    /// <summary>Completes when this replica leads.</summary>
    Task Leads { get; }

    /// <summary>Creates a driver for the in-process client. Disposing the driver does not stop the node.</summary>
    IDriver CreateDriver();
}
