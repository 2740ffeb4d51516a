using Paxi.Bench.Measurement;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Loads;

/// <summary>The client interface of a benchmarked system.</summary>
internal interface IDriver : IAsyncDisposable
{
    /// <summary>Performs an operation, one at a time per client. Failures are returned, not thrown.</summary>
    /// <param name="client">The zero-based index of the client.</param>
    ValueTask<LoadResult> SendAsync(int client, LoadOperation operation);
}
