using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

/// <summary>Starts one replica of each protocol at its first use. The tests of a class use different keys.</summary>
public sealed class ApiReplicas : IAsyncLifetime
{
    private readonly Dictionary<string, ApiReplica> _started = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_started.Values.Select(static one => one.DisposeAsync().AsTask()));

    internal async Task<ApiReplica> OfAsync(string protocol) => _started.GetValueOrDefault(protocol)
        ?? await (_started[protocol] = new ApiReplica($"algorithm = {protocol}")).StartAsync();
}
