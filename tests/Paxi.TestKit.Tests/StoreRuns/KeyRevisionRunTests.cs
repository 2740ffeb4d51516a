using Paxi.Protocols;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.TestKit.Tests.StoreRuns;

[Trait("Category", "swarm")]
public sealed class KeyRevisionRunTests
{
    private static readonly RunOptions Small =
        new() { Workload = WorkloadKind.Store, Zones = 2, Nodes = 3, Operations = 300, Clients = 2 };

    [Theory]
    [InlineData("wpaxos")]
    [ExtendedData("m2paxos")]
    [ExtendedData("kpaxos")]
    [ExtendedData("vpaxos")]
    [ExtendedData("wankeeper")]
    public void Per_object_protocols_keep_the_promises_of_a_key_under_the_swarm(string algorithm)
    {
        var coverage = new Coverage();
        foreach (var report in Runs(algorithm, KeyBug.None).Take(2))
        {
            Assert.True(report.Passed, $"seed {report.Options.Seed}: {report.Violation}{report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.True(coverage["conditions on a key's revision that held"] > 0);
        Assert.True(coverage["keys renewed"] > 0);
        Assert.True(coverage["changes of keys watched"] > 0);
    }

    [Theory]
    [InlineData(KeyBug.DeleteForgetsRevision, KeyRevisionCheck.Title)]
    [InlineData(KeyBug.PlainWriteKeepsRevision, KeyRevisionCheck.Title)]
    [InlineData(KeyBug.ExpiryIgnoresRenewals, KeyExpiryCheck.Title)]
    [InlineData(KeyBug.RenewedKeysNeverExpire, SimulationRun.KeysExpire)]
    public void A_planted_bug_is_found(KeyBug bug, string check) =>
        Assert.Contains(Runs("wpaxos", bug), report => report.Violation?.Check == check);

    /// <summary>The runs are lazy. About one in seven finds <see cref="KeyBug.ExpiryIgnoresRenewals"/>.</summary>
    private static IEnumerable<RunReport> Runs(string algorithm, KeyBug bug) =>
        Enumerable.Range(1, 60).Select(seed => SimulationRun.Run(
            ProtocolList.Find(algorithm),
            Small with { Seed = (ulong)seed, WrapStore = store => new PlantedKeyStore(store, bug) }));
}
