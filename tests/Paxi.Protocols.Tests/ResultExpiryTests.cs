using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>The protocols that keep sessions per object drop the results in them.</summary>
[Trait("Category", "medium")]
public sealed class ResultExpiryTests
{
    private const string Expired = "bytes of results expired";
    private const int ValueBytes = 20_000;

    private static readonly byte[] s_secret = Encoding.UTF8.GetBytes(new string('s', ValueBytes));

    private readonly List<KeyValueStore> _stores = [];

    public static TheoryData<string> Algorithms => ["wpaxos", "m2paxos", "kpaxos", "vpaxos", "wankeeper"];

    private long HeldBytes => _stores.Sum(static store => store.HeldBytes);

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_deleted_value_is_released_although_nobody_touches_its_key_again(string algorithm)
    {
        using var cluster = Start(algorithm);
        WriteAndDelete(cluster);
        Pass(cluster, 0.4);
        Assert.InRange(HeldBytes, ValueBytes, long.MaxValue);
        Pass(cluster, 4);
        Assert.InRange(HeldBytes, 1, 1_000);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Results_that_a_restart_reads_from_the_journal_expire(string algorithm)
    {
        using var cluster = Start(algorithm, "snapshot.every-slots = 1");
        WriteAndDelete(cluster);
        Pass(cluster, 0.4);
        Restart(cluster);
        Pass(cluster, 0.9);
        Assert.InRange(HeldBytes, ValueBytes, long.MaxValue);
        Pass(cluster, 4);
        Assert.InRange(HeldBytes, 1, 1_000);
    }

    [Theory]
    [InlineData("")]
    [InlineData("snapshot.every-slots = 1")]
    public void An_idle_replica_removes_expired_results_from_its_journal(string settings)
    {
        using var cluster = Start("wpaxos", settings);
        WriteAndDelete(cluster);
        Pass(cluster, 0.4);
        Assert.Contains(cluster.Nodes, HasSecret);
        Pass(cluster, 13);
        Assert.DoesNotContain(cluster.Nodes, HasSecret);

        static bool HasSecret(TestKit.World.SimulatedNode node) =>
            Enumerable.Range(1, byte.MaxValue).SelectMany(table => node.Store.Read((byte)table))
                .Any(static row => row.Value.AsSpan().IndexOf(s_secret) >= 0);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_result_expires_while_other_clients_keep_its_object_busy(string algorithm)
    {
        using var cluster = Start(algorithm);
        WriteAndDelete(cluster);
        var other = cluster.AddClient();
        for (var write = 0; write < 20; write++)
        {
            Assert.Equal(Outcome.Done, other.Execute(new Set("k", "small"u8.ToArray())).Outcome);
            Pass(cluster, 0.2);
        }

        Assert.InRange(HeldBytes, 1, ValueBytes - 1);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_retry_gets_its_result_in_time_and_an_unknown_outcome_later(string algorithm)
    {
        using var cluster = Start(algorithm);
        var client = cluster.AddClient(adjust: static settings => settings with
        {
            Timeout = TimeSpan.FromSeconds(30),
            RetryInterval = TimeSpan.FromMilliseconds(100),
        });
        client.Execute(new Set("k", "first"u8.ToArray()));
        Assert.Equal("first", Encoding.UTF8.GetString(SetWhileDeaf("second", 0.5).Value!.Value.Span));

        var late = SetWhileDeaf("third", 4);
        Assert.Equal(Outcome.Unknown, late.Outcome);
        Assert.Contains("took effect once", late.Error, StringComparison.Ordinal);
        Assert.Equal(3, client.Execute(new GetHistory("k")).Versions!.Count);
        cluster.ThrowIfFailed();

        Reply SetWhileDeaf(string value, double seconds)
        {
            Reply? reply = null;
            cluster.Network.CutOneWay([.. cluster.Nodes.Select(static node => node.Name)], [client.Name]);
            client.Send(new Set("k", Encoding.UTF8.GetBytes(value)), answer => reply = answer);
            Pass(cluster, seconds);
            cluster.Network.Heal();
            Pass(cluster, 1);
            return reply!;
        }
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    [Trait("Category", "swarm")]
    public void Results_above_the_byte_limit_are_dropped_before_their_time(string algorithm)
    {
        using var cluster = Start(algorithm, "sessions.result-retention = 1h", zones: 1);
        var (client, value) = (cluster.AddClient(), new byte[250_000]);
        for (var key = 0; key < 320; key++)
        {
            client.Execute(new Set($"k{key}", value));
            client.Execute(new Delete($"k{key}"));
        }

        Assert.InRange(HeldBytes, ResultExpiry.MaxBytes - value.Length, ResultExpiry.MaxBytes + (2 * value.Length));
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    [Trait("Category", "swarm")]
    public void Survives_faults_while_results_expire(string algorithm)
    {
        var coverage = new Coverage();
        for (ulong seed = 1; seed <= 5; seed++)
        {
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), new RunOptions
            {
                Seed = seed,
                Zones = 2,
                Nodes = 2,
                Operations = 200,
                Clients = 8,
                Settings = "sessions.result-retention = 40ms",
            });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.InRange(coverage[Expired], 1, long.MaxValue);
    }

    /// <summary>Several writes take the token of <c>wankeeper</c> to the zone, so the broker gets a copy.</summary>
    private static void WriteAndDelete(SimulatedCluster cluster)
    {
        var client = cluster.AddClient([cluster.Replicas[^1]]);
        Command[] commands = [new Set("k", s_secret), new Set("k", s_secret), new Set("k", s_secret), new Delete("k")];
        foreach (var command in commands)
        {
            Assert.Equal(Outcome.Done, client.Execute(command).Outcome);
        }
    }

    private static void Pass(SimulatedCluster cluster, double seconds)
    {
        cluster.World.Advance(TimeSpan.FromSeconds(seconds));
        cluster.ThrowIfFailed();
    }

    private void Restart(SimulatedCluster cluster)
    {
        Array.ForEach([.. cluster.Nodes], static node => node.Crash());
        _stores.Clear();
        Array.ForEach([.. cluster.Nodes], static node => node.Start());
    }

    private SimulatedCluster Start(string algorithm, string settings = "", int zones = 3)
    {
        var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), new ClusterOptions
        {
            Zones = zones,
            Nodes = 1,
            Settings = $"sessions.result-retention = 1s\n{settings}",
        });
        foreach (var replica in cluster.Replicas)
        {
            cluster.Machines[replica] = () =>
            {
                _stores.Add(new KeyValueStore());
                return _stores[^1];
            };
        }

        cluster.Start();
        Pass(cluster, 1);
        return cluster;
    }
}
