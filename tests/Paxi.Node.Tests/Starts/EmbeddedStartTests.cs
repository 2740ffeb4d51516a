using Paxi.Actors;
using Xunit;

namespace Paxi.Node.Tests.Starts;

/// <summary>Runs the scenarios against embedded replicas, and adds those about what only an application has.</summary>
[Trait("Category", "processes")]
public sealed class EmbeddedStartTests : StartScenarios
{
    [Fact]
    public async Task A_client_outlives_its_replica_and_takes_the_peers_from_the_data_directory()
    {
        var all = AddZones(3);
        var setup = Together(all);
        await BootstrapAsync(setup, all);
        await AssertClientOutlivesReplicaAsync();

        // The only other seed node is never started.
        await RunAsync(Together(Add(4), all[2]), all[2]);
        await AssertClientOutlivesReplicaAsync();

        async Task AssertClientOutlivesReplicaAsync()
        {
            await ((EmbeddedMachine)all[2]).DisconnectReplicaAsync();
            Assert.Equal(Value, await all[2].GetAsync(Key));
        }
    }

    private protected override Machine Create(ReplicaId id, string data) => new EmbeddedMachine(id, data);
}
