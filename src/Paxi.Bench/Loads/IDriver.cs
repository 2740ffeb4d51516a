using Paxi.Bench.Workloads;

namespace Paxi.Bench.Loads;

/// <summary>A system under load, as its clients reach it.</summary>
public interface IDriver : IAsyncDisposable
{
    /// <summary>Does one operation; each client has at most one under way. Never throws for an outcome.</summary>
    /// <param name="client">Which of the clients, from 0.</param>
    ValueTask<LoadResult> SendAsync(int client, LoadOperation operation);
}
