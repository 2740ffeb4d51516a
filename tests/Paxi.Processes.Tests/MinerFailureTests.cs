using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary><c>blockchain</c> in three zones of one process; what the clients saw must be linearizable.</summary>
public sealed class MinerFailureTests
{
    [ExtendedFact]
    public async Task A_miner_is_killed_and_comes_back_and_then_another_zone_stays_away()
    {
        await using var cluster = new ProcessCluster(3, algorithm: "blockchain", nodes: 1);
        await cluster.StartAllAsync();
        await using var clients = RecordedClients.Start(cluster);
        await clients.UntilAcknowledgedAsync(15);
        await cluster.KillAsync(0);
        await clients.UntilAcknowledgedAsync(15);
        cluster.Start(0);
        await cluster.UntilReadyAsync();

        // From here on nothing is final without the votes of the one that came back.
        await Task.WhenAll(cluster.Zone(3).Select(cluster.KillAsync));
        await clients.UntilAcknowledgedAsync(15);
        await clients.FinishAsync(0, 1);
    }
}
