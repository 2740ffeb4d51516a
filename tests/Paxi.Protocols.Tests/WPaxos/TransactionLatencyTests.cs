using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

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
