using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Dynamo;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;
using Versions = Paxi.Protocols.Dynamo.Versions;

namespace Paxi.Protocols.Tests.Dynamo;

/// <summary>What the swarm's few keys and short values do not reach.</summary>
[Trait("Category", "medium")]
public sealed class DynamoClusterTests : IDisposable
{
    private static readonly byte[] s_value = [1];

    private SimulatedCluster _cluster = null!;

    public static TheoryData<string> Others =>
        [.. ProtocolList.All.Where(static other => !other.Promises.Siblings).Select(static other => other.Name)];

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void The_trees_find_the_few_keys_that_an_owner_has_missed()
    {
        var client = Start(new ClusterOptions());
        SetAll(client, 5_000);
        Settle();
        _cluster.Node("1.3").Crash();
        SetAll(client, 5);
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        _cluster.Node("1.3").Start();
        Settle();
        Assert.InRange(Sum("transferred"), 5, 10);
    }

    [Fact]
    public void The_longest_values_are_repaired_and_read_within_frames()
    {
        var client = Start(new ClusterOptions());
        _cluster.Node("1.3").Crash();
        SetAll(client, 12, new byte[KeyValueStore.MaxValueBytes]);
        _cluster.Node("1.3").Start();
        var reads = SendAll(_cluster.AddClient([new ReplicaId(1, 3)]), 10, static key => new GetSiblings(key));
        Assert.All(reads, static read => Assert.Equal(KeyValueStore.MaxValueBytes, read.Value?.Length));
        Settle();
    }

    [Fact]
    public void All_voters_are_replaced_and_switched_off_at_once()
    {
        SetAll(Start(new ClusterOptions { SpareZones = 1, Settings = "batch.max-bytes = 300" }), 600);
        _cluster.StartSpares();
        var ended = _cluster.ChangeMembers(_cluster.Replicas[0], _cluster.Spares, _cluster.Replicas);
        _cluster.World.Run(() => ended.Count > 0, TimeSpan.FromSeconds(30));
        Assert.Null(Assert.Single(ended).Error);
        Assert.All(_cluster.Replicas, old => _cluster.Node(old).Crash());
        Assert.All(SendAll(_cluster.AddClient(_cluster.Spares), 600, static key => new Get(key)), static read => Assert.NotNull(read.Value));
    }

    [Fact]
    public void Hints_are_bounded_and_the_trees_bring_the_rest()
    {
        var client = Start(new ClusterOptions { Nodes = 4, Settings = "protocol.dynamo.max-hint-bytes = 1k" });
        _cluster.Node("1.4").Crash();
        SetAll(client, 10);
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        SetAll(client, 200);
        Assert.InRange(Sum("hints"), 3, 12);
        _cluster.Node("1.4").Start();
        Settle();
        Assert.Equal((0, 600), (Sum("hints"), Sum("objects")));
    }

    [Fact]
    public void Owners_whose_disks_hang_get_stand_ins()
    {
        var client = Start(new ClusterOptions { Nodes = 5 });
        foreach (var node in _cluster.Nodes[3..])
        {
            node.Disk.Stall(TimeSpan.FromHours(1));
        }

        _ = SendAll(client, 40, static key => new Set(key, s_value));
        _cluster.World.Advance(TimeSpan.FromSeconds(3));
        var writes = SendAll(client, 40, static key => new SetAfter(key, s_value, ""));
        Assert.All(writes, static write => Assert.Equal(Outcome.Done, write.Outcome));
    }

    [Fact]
    public void What_would_break_a_bound_fails_without_effect_and_a_read_shows_the_way_out()
    {
        var client = Start(new ClusterOptions());
        _ = SendAll(client, Versions.MaxWritten, static _ => new SetAfter("k", s_value, ""));
        var read = client.Execute(new GetSiblings("k")).Siblings!;
        var future = new VersionVector(new Dot(1L << 62, 1), []).ToContext(new ObjectKey("k"));
        AssertFails(client, new SetAfter("k", new byte[2], ""), "33 siblings");
        AssertFails(client, new SetAfter("k", new byte[Versions.MaxWrittenBytes], read.Context), "bytes");
        AssertFails(client, new DeleteAfter("other", read.Context), "another key");
        AssertFails(client, new DeleteAfter("k", future), "ahead of the clock");
        Assert.Equal(read.Context, client.Execute(new GetSiblings("k")).Siblings!.Context);

        client.Execute(new DeleteAfter("k", read.Context));
        Assert.Null(Assert.Single(client.Execute(new GetSiblings("k")).Siblings!.Values));
        Settle();
    }

    [Theory]
    [MemberData(nameof(Others))]
    public void Another_protocol_refuses_siblings_in_one_line(string algorithm)
    {
        var client = Start(new ClusterOptions(), algorithm);
        AssertFails(client, new GetSiblings("k"), "this protocol keeps no siblings");
        AssertFails(client, new SetAfter("k", s_value, ""), "this protocol keeps no siblings");
        Assert.True(client.Execute(new Get("k")) is { Outcome: Outcome.Done, Value: null });
    }

    [Fact]
    public void A_clock_that_was_ahead_wins_no_more_when_it_is_right_again()
    {
        var client = Start(new ClusterOptions { Nodes = 5 });
        _cluster.Node("1.1").System.StepClock(TimeSpan.FromDays(1));
        client.Execute(new Set("other", s_value));
        _cluster.Node("1.1").System.StepClock(TimeSpan.FromDays(-1));
        SetAll(client, 20);
        SendAll(_cluster.AddClient([new ReplicaId(1, 2)]), 20, static key => new Delete(key));
        Assert.All(SendAll(client, 20, static key => new Get(key)), static read => Assert.Null(read.Value));
    }

    [Fact]
    public void Dead_owners_and_full_stand_ins_are_passed_over()
    {
        Start(new ClusterOptions { Nodes = 7, Settings = "protocol.dynamo.max-hint-bytes = 10k" });
        var list = new Ring(_cluster.Replicas, 64).PreferenceList(Ring.PartitionOf(new ObjectKey("k0")));
        Array.ForEach(list[..2], owner => _cluster.Node(owner).Crash());
        _cluster.World.Advance(TimeSpan.FromSeconds(3));
        var client = _cluster.AddClient([list[3]]);
        Assert.Equal(Outcome.Done, client.Execute(new SetAfter("k0", new byte[11_000], "")).Outcome);
        SetAll(client, 1);
    }

    /// <summary>The round trip exceeds <c>suspect-after</c>. Suspected owners would get empty stand-ins.</summary>
    [Fact]
    public void Owners_that_answer_slowly_are_waited_for()
    {
        // Answers of the background repair would also end the suspicion.
        Start(new ClusterOptions { Nodes = 5, Settings = "protocol.dynamo.repair-interval = 600s" });
        var list = new Ring(_cluster.Replicas, 64).PreferenceList(Ring.PartitionOf(new ObjectKey("k0")));
        SetAll(_cluster.AddClient([list[0]]), 1);
        var coordinator = list[3];
        foreach (var owner in list[..3])
        {
            _cluster.Network.Link(owner, coordinator).Delay = DelayDistribution.Constant(TimeSpan.FromSeconds(0.7));
        }

        // The stand-ins answer the first read, which shows the coordinator how long the owners take.
        var client = _cluster.AddClient([coordinator]);
        Assert.True(client.Execute(new Get("k0")) is { Outcome: Outcome.Done, Value: null });
        _cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(s_value, client.Execute(new Get("k0")).Value?.ToArray());
    }

    /// <summary>It forwards all sessions to one voter. Each voter is down in turn, so that one is among them.</summary>
    [Fact]
    public void A_replica_without_a_vote_stops_forwarding_to_a_dead_voter()
    {
        Start(new ClusterOptions { Nodes = 4 });
        var removed = _cluster.Replicas[^1];
        var ended = _cluster.ChangeMembers(_cluster.Replicas[0], [], [removed]);
        _cluster.World.Advance(TimeSpan.FromSeconds(10));
        Assert.Null(Assert.Single(ended).Error);
        var client = _cluster.AddClient([removed]);
        SetAll(client, 1);

        foreach (var voter in _cluster.Replicas.Remove(removed))
        {
            // A write whose session was at the dead voter has an unknown outcome.
            _cluster.Node(voter).Crash();
            client.Execute(new Set("k0", s_value));
            SetAll(client, 1);
            _cluster.Node(voter).Start();
            _cluster.World.Advance(TimeSpan.FromSeconds(3));
        }

        _cluster.ThrowIfFailed();
    }

    private static void AssertFails(SimulatedClient client, Command command, string words)
    {
        var reply = client.Execute(command);
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Contains(words, reply.Error, StringComparison.Ordinal);
    }

    private SimulatedClient Start(ClusterOptions options, string algorithm = "dynamo")
    {
        _cluster = new SimulatedCluster(ProtocolList.Find(algorithm), options);
        _cluster.Start();
        _cluster.World.Advance(TimeSpan.FromSeconds(2.2));
        return _cluster.AddClient([_cluster.Replicas[0]]);
    }

    private List<Reply> SendAll(SimulatedClient client, int keys, Func<string, Command> command)
    {
        var replies = new List<Reply>();
        for (var key = 0; key < keys; key++)
        {
            client.Send(command($"k{key}"), replies.Add);
        }

        _cluster.World.Run(() => replies.Count == keys);
        return replies;
    }

    private void SetAll(SimulatedClient client, int keys, byte[]? value = null) => Assert.All(
        SendAll(client, keys, key => new Set(key, value ?? s_value)), static reply => Assert.Equal(Outcome.Done, reply.Outcome));

    private void Settle()
    {
        _cluster.World.Advance(TimeSpan.FromSeconds(6));
        _cluster.ThrowIfFailed();
        Assert.Null(_cluster.Convergence.FindDifference([]) ?? _cluster.Siblings.FindMissing([]));
    }

    private int Sum(string name) => _cluster.Nodes.Where(static node => node.IsUp)
        .Sum(node => int.Parse(_cluster.StatusOf(node.Id)!.Find(DynamoProtocol.Registers, name)!));
}
