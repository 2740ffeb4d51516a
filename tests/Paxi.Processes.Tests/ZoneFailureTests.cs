using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>
/// <c>vpaxos</c> and <c>wankeeper</c> in nine processes. Key 0 goes to and fro between zones 2 and 3 while leaders and
/// the zone above them are killed; what the clients saw must be linearizable.
/// </summary>
public sealed class ZoneFailureTests
{
    [ExtendedTheory]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    public async Task A_leader_is_killed_and_then_the_zone_that_leads_all(string algorithm)
    {
        // A replica that lacks the processor for a moment is not to lose the lead.
        const string Settings = "steal.policy = consecutive, election-timeout = 2s";
        await using var cluster = new ProcessCluster(9, Settings, algorithm: algorithm, nodes: 3);
        await cluster.StartAllAsync();
        await using var clients = RecordedClients.Start(cluster, clients: 0);
        clients.AddZone(cluster.Zone(2)[..2], 0, 1);
        clients.AddZone(cluster.Zone(3)[..2], 0, 2);
        await clients.UntilAcknowledgedAsync(10, 0, 1, 2);

        var owner = await cluster.OwnerAsync(cluster.Zone(3)[0], "2");
        var killed = cluster.Zone(1).Contains(owner) ? cluster.Zone(3)[0] : owner;
        await cluster.KillAsync(killed);
        await clients.UntilAcknowledgedAsync(10, 0, 1, 2);

        // Clients that looked for another replica may have drawn their keys to zone 1: only new ones must serve without it.
        await Task.WhenAll(cluster.Zone(1).Select(cluster.KillAsync));
        clients.AddZone([cluster.Zone(2)[2], cluster.Zone(3)[2]], 3, 4);
        await clients.UntilAcknowledgedAsync(10, 3, 4);

        Array.ForEach(cluster.Zone(1)[..2], cluster.Start);
        await clients.UntilAcknowledgedAsync(10, 0, 1, 2, 3, 4);
        await clients.FinishAsync(cluster.Zone(2).First(index => index != killed));
    }
}
