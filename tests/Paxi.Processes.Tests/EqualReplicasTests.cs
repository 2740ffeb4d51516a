using System.Diagnostics;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests;

/// <summary><c>abd</c> in processes: any replica serves, so whichever is killed while clients read and write, the others go on; what the clients saw must be linearizable.</summary>
public sealed class EqualReplicasTests(ITestOutputHelper output)
{
    [ExtendedFact]
    public async Task Each_replica_is_killed_in_turn_and_then_all_of_them()
    {
        await using var cluster = new ProcessCluster(3, algorithm: "abd");
        await cluster.StartAllAsync();
        await using var clients = RecordedClients.Start(cluster);
        for (var index = 0; index < cluster.Count; index++)
        {
            await clients.UntilAcknowledgedAsync(100);
            var killed = Stopwatch.GetTimestamp();
            await cluster.KillAsync(index);
            await clients.UntilAcknowledgedAsync(100);
            output.WriteLine($"without {cluster.Id(index)} the longest time between two writes was {clients.LongestPauseSince(killed).TotalMilliseconds:0} ms");
            cluster.Start(index);
            await cluster.UntilReadyAsync();
        }

        await cluster.KillAllAsync();
        await cluster.StartAllAsync();
        await clients.UntilAcknowledgedAsync(50);
        await clients.FinishAsync(0, 1, 2);
    }
}
