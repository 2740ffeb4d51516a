using Paxi.Actors.Clients;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>What the events, workloads and checks of one round share.</summary>
/// <remarks>Each round has new clients, so that it can use their features for the first time.</remarks>
internal sealed class Round(ClusterUnderTest cluster, int number, Verdicts verdicts) : IAsyncDisposable
{
    public ClusterUnderTest Cluster => cluster;

    public Sandbox Sandbox => cluster.Sandbox;

    public Verdicts Verdicts => verdicts;

    public int Number => number;

    /// <summary>The client of the first replica.</summary>
    public PaxiClient Client { get; } = cluster.Connect(cluster.Listed[0]);

    /// <summary>The client of the last replica, which is in another zone if there are several.</summary>
    public PaxiClient OtherClient { get; } = cluster.Connect(cluster.Listed[^1]);

    public string Key(string name) => $"round{number}/{name}";

    public Task SetAsync(string key, string value) =>
        Sandbox.RetryAsync($"{key} is written", () => Client.SetAsync(key, value));

    public Task DeleteAsync(string key) => Sandbox.RetryAsync($"{key} is deleted", () => Client.DeleteAsync(key));

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(Client.DisposeAsync().AsTask(), OtherClient.DisposeAsync().AsTask());
}
