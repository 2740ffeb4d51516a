using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Simulation;

[Trait("Category", "swarm")]
public sealed class LocalityRunTests
{
    [Fact]
    public void A_client_that_never_returns_to_its_zone_is_found()
    {
        var (protocol, small) =
            (ProtocolList.Find("wpaxos"), new RunOptions { Zones = 3, Nodes = 1, Operations = 100, Clients = 4 });

        // A client that takes every replica for a local one stays wherever a failure leaves it.
        var planted = small with { DistortClient = static client => client with { Own = client.Replicas.Length } };
        var found = Enumerable.Range(1, 30)
            .Select(seed => SimulationRun.Run(protocol, planted with { Seed = (ulong)seed }))
            .FirstOrDefault(static report => report.Violation is not null);
        Assert.Contains("has not returned to zone", found?.Violation?.ToString(), StringComparison.Ordinal);
        Assert.Null(SimulationRun.Run(protocol, small with { Seed = found!.Options.Seed }).Violation);
    }
}
