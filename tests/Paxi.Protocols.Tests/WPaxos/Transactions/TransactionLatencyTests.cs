using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;
using WPaxosRoles = Paxi.Protocols.WPaxos.WPaxosRoles;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A transaction on owned keys takes one round trip, and then they are free. Times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class TransactionLatencyTests
{
    /// <summary>From California to Ohio, which completes each protocol's phase-2 quorum.</summary>
    private const double RoundTrip = 49;

    public static TheoryData<string, string> Protocols => new()
    {
        { "wpaxos", "" },
        { "m2paxos", "read = log" },
        { "kpaxos", "read = log, partition = \"1:,2:x,3:y\"" },
    };

    [Theory]
    [MemberData(nameof(Protocols))]
    public void Consecutive_transactions_take_one_round_trip_each(string algorithm, string settings)
    {
        using var cluster = new ThreeRegionCluster(settings, ProtocolList.Find(algorithm));

        AssertOneRoundTripEach(cluster, Transfer("a", "b"), Transfer("b", "c"), Write("a"), Write("c"));
    }

    /// <summary>At level 7, a cleanup slot must find room among the writes.</summary>
    [Fact]
    public void A_key_whose_writers_fill_the_pipeline_drops_its_receipt_and_keeps_its_owner()
    {
        using var cluster = new ThreeRegionCluster(nodes: 1, level: 7);
        var (simulated, owner) = (cluster.Simulated, new ReplicaId(1, 1));
        cluster.Do(California, Write("a"));
        for (var writer = 0; writer < 16; writer++)
        {
            KeepWriting(simulated.ClientAt("1.1"));
            cluster.Advance(0.003);
        }

        cluster.Do(California, Transfer("a", "b"));
        cluster.Advance(10);

        Assert.Equal("0", simulated.StatusOf(owner)!.Find(WPaxosRoles.Learner, "receipts"));
        Assert.Equal("0", simulated.StatusOf(owner)!.Find(WPaxosRoles.Owners, "steals"));

        static void KeepWriting(SimulatedClient client) => client.Send(Write("a"), _ => KeepWriting(client));
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void Consecutive_writes_under_a_lock_take_one_round_trip_each(string algorithm, string settings)
    {
        using var cluster = new ThreeRegionCluster(settings, ProtocolList.Find(algorithm));
        var keys = new KeyLock("job");
        var held = cluster.Acquire(California, keys).First;

        // The lock's key is the primary of the second write only.
        AssertOneRoundTripEach(cluster, Guarded("data"), Guarded("work"));
        Assert.Equal("v", cluster.Do(California, new Get("work")).Text);

        Conditional Guarded(string key) => new([keys.IsHeld(held)], [new Put(key, "v")], []);
    }

    /// <summary>The commands are sent without a pause, and again after the keys have been idle.</summary>
    private static void AssertOneRoundTripEach(ThreeRegionCluster cluster, params Command[] commands)
    {
        Array.ForEach(commands, command => cluster.Do(California, command));
        foreach (var idleSeconds in new[] { 0, 10 })
        {
            cluster.Advance(idleSeconds);
            double[] times =
                [.. commands.Concat(commands).Concat(commands).Select(command => cluster.Time(California, command))];
            Assert.All(times, static time => Assert.Equal(1, Math.Round(time / RoundTrip)));
        }
    }
}
