using System.Buffers;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Zones;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Zones;

/// <summary><c>vpaxos</c> and <c>wankeeper</c> as whole clusters, with every check attached.</summary>
[Trait("Category", "medium")]
public sealed class ZoneTests
{
    private const string AtOnce = "steal.adaptive = off\nprotocol.wankeeper.policy = immediate\n";

    public static TheoryData<string> Both => ["vpaxos", "wankeeper"];

    [Theory]
    [MemberData(nameof(Both))]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm(string algorithm)
    {
        foreach (var (zones, nodes) in new[] { (1, 1), (1, 3), (2, 2), (3, 3), (5, 1) })
        {
            var options = new RunOptions { Seed = (ulong)(zones + nodes), Zones = zones, Nodes = nodes, Operations = 200, Clients = 8 };
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), options);
            Assert.True(report.Passed, $"{zones} x {nodes}: {report.Violation} {report.Undecided}");
        }
    }

    [Theory]
    [InlineData("vpaxos", "master")]
    [InlineData("wankeeper", "broker")]
    public void The_lead_stays_in_its_zone_until_that_is_lost(string algorithm, string log)
    {
        using var cluster = Start(algorithm, AtOnce + "protocol.vpaxos.master-zone = 2\nprotocol.wankeeper.upper-zone = 2");
        Assert.Equal("2.1", $"{cluster.LeaderOf(log)}");
        Put(cluster, "1.2", "k", "a");
        cluster.Node("2.1").Crash();
        Assert.Equal("a", Put(cluster, "3.2", "k", "b"));
        Pass(cluster, 3);
        Assert.Equal(2, cluster.LeaderOf(log)!.Value.Zone);
        cluster.Node("2.2").Crash();
        cluster.Node("2.3").Crash();
        Pass(cluster, 3);
        Assert.Equal("b", Put(cluster, "1.2", "k", "c"));
        Pass(cluster, 1);
        Assert.Equal("c", Put(cluster, "3.2", "k", "d"));
        Assert.Null(Put(cluster, "3.2", "new", "a"));
    }

    [Theory]
    [MemberData(nameof(Both))]
    public void A_zone_that_is_cut_off_serves_its_objects_and_nobody_else_does(string algorithm)
    {
        using var cluster = Start(algorithm, AtOnce + "client.timeout = 4s");
        Put(cluster, "3.2", "k", "a");
        Pass(cluster, 1);
        string[] zone = ["3.1", "3.2", "3.3"];
        string[] others = [.. cluster.Replicas.Select(static id => $"{id}").Except(zone)];
        cluster.Network.CutOneWay(zone, others);
        cluster.Network.CutOneWay(others, zone);
        Assert.NotEqual(Outcome.Done, Ask(cluster, "2.2", new Get("k")).Outcome);
        Assert.Equal("a", Put(cluster, "3.2", "k", "b"));
        cluster.Network.Heal();
        Assert.Equal("b", Put(cluster, "2.2", "k", "c"));
    }

    [Theory]
    [MemberData(nameof(Both))]
    [Trait("Category", "swarm")]
    public void The_largest_values_move_and_outlast_a_power_cut(string algorithm)
    {
        using var cluster = Start(algorithm, AtOnce + "snapshot.every-slots = 5", nodes: 1);
        string[] keys = ["a", "b", "c"];
        var value = new string('x', 1_000_000);
        Array.ForEach([.. keys, .. keys], key => Put(cluster, "3.1", key, value + key));
        var client = cluster.AddClient([new ReplicaId(2, 1)]);
        Array.ForEach(keys, key => client.Send(new Get(key), static _ => { }));
        Pass(cluster, 1);
        Assert.All(keys, key => Assert.Equal("2.1", $"{cluster.OwnerOf(new ReplicaId(1, 1), new ObjectKey(key))!.Owner}"));
        cluster.Nodes.ToList().ForEach(static node => node.Crash());
        cluster.Start();
        Assert.All(keys, key => Assert.Equal(value + key, Put(cluster, "3.1", key, "")));
    }

    [Theory]
    [MemberData(nameof(Both))]
    public void Transactions_that_compete_all_end_and_leave_nothing_due(string algorithm)
    {
        using var cluster = Start(algorithm, AtOnce, nodes: 1);
        var (random, outcomes) = (new Random(1), new List<Outcome>());
        var clients = cluster.Replicas.Select(id => cluster.AddClient([id])).ToArray();
        for (var number = 0; number < 200; number++)
        {
            var value = Encoding.UTF8.GetBytes($"{number}");
            var sets = random.GetItems(["a", "b", "c", "d", "e"], 1 + random.Next(4)).Distinct().Select(key => new Set(key, value));
            clients[random.Next(3)].Send(new Transact([.. sets]), reply => outcomes.Add(reply.Outcome));
            Pass(cluster, 0.01);
        }

        Pass(cluster, 5);
        Assert.Equal(Enumerable.Repeat(Outcome.Done, 200), outcomes);
        Assert.All(cluster.Replicas, id => Assert.Equal("0", cluster.StatusOf(id)!.Find("owners", "steps_due")));
    }

    [Fact]
    public void A_new_leader_ships_what_the_old_one_has_not()
    {
        using var cluster = Start("wankeeper", AtOnce);
        Put(cluster, "3.1", "k", "old");
        Pass(cluster, 1);
        Put(cluster, "3.1", "k", "new");
        cluster.Node("3.1").Crash();
        Assert.Equal("old", Text(Ask(cluster, "2.3", new Get("k") { Mode = ReadMode.Any })));
        Pass(cluster, 3);
        Assert.Equal("new", Text(Ask(cluster, "2.3", new Get("k") { Mode = ReadMode.Any })));
    }

    [Fact]
    public void A_zone_gets_new_objects_while_its_leader_has_no_link_to_the_masters()
    {
        using var cluster = Start("vpaxos", "");
        cluster.Network.CutOneWay(["1.1"], ["2.1"]);
        cluster.Network.CutOneWay(["2.1"], ["1.1"]);
        Pass(cluster, 2);
        Assert.Null(Put(cluster, "2.2", "zone 2", "a"));
        Assert.Equal("a", Put(cluster, "2.3", "zone 2", "b"));
    }

    [Fact]
    public void A_move_that_arrives_just_after_its_timeout_stays()
    {
        var far = new double[,] { { 143, 143 }, { 143, 143 } };
        using var cluster = new SimulatedCluster(ProtocolList.Find("vpaxos"), new ClusterOptions
        {
            Zones = 2,
            Settings = AtOnce + "protocol.vpaxos.move-timeout = 500ms",
            Network = new NetworkOptions { Delay = DelayDistribution.Zones(far) },
        });
        cluster.Start();
        Pass(cluster, 5);
        Put(cluster, "1.1", "k", "a");
        Put(cluster, "2.1", "k", "b");
        Pass(cluster, 10);
        var decisions = cluster.Coverage.Decisions;
        Pass(cluster, 5);
        Assert.Equal(decisions, cluster.Coverage.Decisions);
    }

    [Fact]
    public void Only_a_window_of_states_is_under_way_to_a_group()
    {
        var (errands, state) = (new PendingSteps(TimeSpan.FromSeconds(1)), new byte[PendingSteps.MaxBytes / 2]);
        foreach (var (name, group) in new[] { ("a", 1), ("b", 1), ("c", 1), ("d", 2) })
        {
            errands.Set(new ObjectKey(name), new PendingStep(group, new Step("adopt", new ObjectKey(name), 2) { State = state }), TimeSpan.Zero);
        }

        string DueAt(int second) => string.Concat(errands.TakeDue(TimeSpan.FromSeconds(second)).Select(static errand => errand.Step.Object));
        Assert.Equal("abd", DueAt(0));
        Assert.Equal("abd", DueAt(1));
        errands.Set(new ObjectKey("a"), null, TimeSpan.Zero);
        Assert.Equal("c", DueAt(2));
    }

    [Theory]
    [MemberData(nameof(Both))]
    public void A_zone_0_is_refused_at_the_start(string algorithm)
    {
        var (protocol, self) = (ProtocolList.Find(algorithm), new ReplicaId(1, 1));
        var settings = Reference.Section(Akka.Configuration.Config.Empty);
        var quorums = protocol.CreateQuorums([new ReplicaId(0, 1), self], settings);
        var refusal = Assert.Throws<ArgumentException>(() => ProtocolCheck.Run(protocol, self, quorums, settings, static () => new KeyValueStore()));
        Assert.Equal($"replica 0.1 is in zone 0; with algorithm = {algorithm} zones are numbered from 1", refusal.Message);
    }

    [Fact]
    public void An_object_that_has_outgrown_its_bound_holds_up_no_other_copy()
    {
        var options = new ClusterOptions { Zones = 3, Nodes = 1, Settings = AtOnce, StateMachine = static () => new Blobs() };
        using var cluster = new SimulatedCluster(ProtocolList.Find("wankeeper"), options);
        cluster.Tolerates = Tolerated.LoggedErrors;
        cluster.Start();
        var client = cluster.AddClient([new ReplicaId(3, 1)]);
        foreach (var (name, mebibytes) in new[] { ('a', 0), ('b', 0), ('a', 1), ('a', 4), ('b', 2) })
        {
            Assert.Equal(Outcome.Done, client.Execute(new Invoke(new[] { (byte)name, (byte)mebibytes }, false)).Outcome);
            cluster.World.Advance(TimeSpan.FromSeconds(1));
        }

        var read = new Invoke("b"u8.ToArray(), true) { Mode = ReadMode.Any };
        Assert.Equal("2", Text(cluster.AddClient([new ReplicaId(2, 1)]).Execute(read)));
    }

    private static SimulatedCluster Start(string algorithm, string settings, int nodes = 3)
    {
        var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), new ClusterOptions { Zones = 3, Nodes = nodes, Settings = settings });
        cluster.Start();
        Pass(cluster, 1);
        return cluster;
    }

    private static void Pass(SimulatedCluster cluster, double seconds)
    {
        cluster.World.Advance(TimeSpan.FromSeconds(seconds));
        cluster.ThrowIfFailed();
    }

    private static Reply Ask(SimulatedCluster cluster, string replica, Command command)
    {
        var reply = cluster.AddClient([ReplicaId.Parse(replica)]).Execute(command);
        cluster.ThrowIfFailed();
        return reply;
    }

    /// <returns>The value before.</returns>
    private static string? Put(SimulatedCluster cluster, string replica, string key, string value) =>
        Text(Ask(cluster, replica, new Set(key, Encoding.UTF8.GetBytes(value))));

    private static string? Text(Reply reply)
    {
        Assert.Equal(Outcome.Done, reply.Outcome);
        return reply.Value is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null;
    }

    /// <summary>Objects named by a byte. A second byte makes one so many MiB long; without it the command reads that number.</summary>
    private sealed class Blobs : IObjectStateMachine
    {
        private readonly byte[] _mebibytes = new byte[256];

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            result.Write([(byte)('0' + _mebibytes[command[0]])]);
            command[1..].CopyTo(_mebibytes.AsSpan(command[0]));
        }

        public bool IsReadOnly(ReadOnlySpan<byte> command) => command.Length == 1;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => left[0] == right[0];

        public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects) => objects.Add(new ObjectKey(command[..1]));

        public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => state.Write(new byte[_mebibytes[NameOf(key)] << 20]);

        public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => _mebibytes[NameOf(key)] = (byte)(state.Length >> 20);

        public void WriteSnapshot(IBufferWriter<byte> snapshot) => snapshot.Write(_mebibytes);

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => snapshot.CopyTo(_mebibytes);

        private static byte NameOf(ObjectKey key) => key.Bytes.FirstOrDefault();
    }
}
