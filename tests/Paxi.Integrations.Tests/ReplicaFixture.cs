using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>One replica for the tests of a class, which run one after the other.</summary>
public sealed class ReplicaFixture : IAsyncLifetime
{
    private InMemoryReplica _replica = null!;

    // Actor systems block threads of the pool while they start and stop, and so do the synchronous methods under test.
    static ReplicaFixture() => ThreadPool.SetMinThreads(32, 32);

    public IPaxiClient Client => _replica.Client;

    public string Address => _replica.Address;

    public async Task InitializeAsync() => _replica = await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"));

    public async Task DisposeAsync() => await _replica.DisposeAsync();

    public async Task<IReadOnlyList<long>> LeasesAsync() => ((LeasesResult)(await Client.SendAsync(new ListLeases())).Store!).Ids;
}
