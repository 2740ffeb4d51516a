using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Links;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Placement rules in <see cref="Regions"/>. All times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class PlacementTests
{
    private const string Rules = """
        grid.fz = 1
        steal.policy = immediate
        placement = [{ prefix = "one/", zones = [1], fz = 0 }, { prefix = "three/", zones = [3], fz = 0 }]
        """;

    private static readonly byte[] s_value = [7];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_zone_creates_reads_and_scans_its_own_keys_without_the_others(bool isCutOff)
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        if (isCutOff)
        {
            CutOffZoneOne(cluster);
        }

        var (client, start) = (cluster.ClientAt("1.2"), cluster.World.Now);
        Assert.Null(Done(client, new Get("one/a")).Value);
        Done(client, new Set("one/a", s_value));
        Done(client, new Transact([new Set("one/b", s_value), new Set("one/c", s_value)]));
        Done(client, new ScanKeys(KeyRange.Prefix("one/")));
        Done(cluster.ClientAt("1.3"), new Get("one/a"));

        Assert.InRange((cluster.World.Now - start).TotalMilliseconds, 0, 30);
        Assert.Equal("1.2", cluster.LeaderOf("one/a").ToString());
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void Both_sides_of_a_partition_take_over_the_keys_for_which_they_have_quorums()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        Done(cluster.ClientAt("1.1"), new Set("one/a", s_value));
        Done(cluster.ClientAt("1.2"), new Set("account", s_value));

        cluster.Node("1.1").Crash();
        CutOffZoneOne(cluster);

        AssertStored(cluster, "1.3", "one/a");
        AssertStored(cluster, "2.1", "account");
        Assert.NotEqual(Outcome.Done, cluster.ClientAt("2.1").Execute(new Get("one/a")).Outcome);
    }

    [Fact]
    public void A_key_stays_in_its_zones_whoever_uses_it()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        var client = cluster.ClientAt("2.1");
        for (byte value = 0; value < 20; value++)
        {
            Done(client, new Set("one/a", new[] { value }));
            Assert.Equal(1, cluster.LeaderOf("one/a")!.Value.Zone);
        }
    }

    [Fact]
    public void Raising_fz_protects_the_writes_that_were_in_one_zone()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, "owners.announce-delay = 10s");
        Done(cluster.ClientAt("1.1"), new Set("a", s_value));

        Assert.Null(Apply(cluster, new Placement(1, null, [])));
        cluster.CrashZone(1);

        AssertStored(cluster, "3.1", "a");
    }

    [Fact]
    public void A_prefix_moves_to_another_zone_while_a_third_one_is_down()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        Done(cluster.ClientAt("1.1"), new Set("one/a", s_value));
        cluster.CrashZone(3);

        Assert.Contains("for the prefix \"three/\"", Apply(cluster, new Placement(1, null, [])));
        var moved = new Placement(1, null, [new("one/", [2], 0), new("three/", [3], 0)]);
        Assert.Null(Apply(cluster, moved));
        Assert.Null(Apply(cluster, moved));
        cluster.CrashZone(1);

        Assert.Equal(3, cluster.Epochs.Newest.Number);
        AssertStored(cluster, "2.2", "one/a");
    }

    [Fact]
    public void Starting_replicas_hear_each_other_although_only_one_has_stored_a_new_fz()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        var (outdated, current) = (cluster.Node("3.3"), cluster.Node("3.2"));
        cluster.ChangeMembers(current.Id, [], [ReplicaId.Parse("1.1")]);
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        cluster.Node("1.1").Crash();
        outdated.Crash();
        Assert.Null(Apply(cluster, new Placement(0, null, cluster.Epochs.Newest.Placement!.Rules)));
        current.Crash();

        // Their configuration lists the removed replica, so they wait for its cluster ID before their roles start.
        outdated.Start();
        current.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(5));

        Done(cluster.ClientAt("3.3"), new Set("three/a", s_value));
        AssertStored(cluster, "3.2", "three/a");
        Assert.Equal("0", cluster.StatusOf(outdated.Id)!.Find("links", "refused"));
    }

    [Fact]
    public void The_first_placement_needs_only_the_quorums()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos);
        cluster.Node("3.2").Crash();

        Assert.Null(Apply(cluster, new Placement(1, null, [])));
        Assert.NotNull(cluster.Epochs.Newest.Placement);
    }

    [Fact]
    public void Requests_without_a_quorum_leave_room_for_the_own_prefix()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, $"{Rules}\nbatch.max-waiting = 16");
        var client = cluster.ClientAt("1.1");
        Set[] writes = [.. Enumerable.Range(0, 32).Select(static key => new Set($"account{key}", s_value))];
        Array.ForEach(writes, write => Done(client, write));
        CutOffZoneOne(cluster);

        foreach (var write in writes)
        {
            cluster.ClientAt("1.1").Send(write, static _ => { });
        }

        cluster.World.Advance(TimeSpan.FromSeconds(12));
        Done(client, new Set("one/a", s_value));
    }

    /// <summary>The first case fills the router, and the second the coordinator.</summary>
    [Theory]
    [InlineData(16, "batch.max-waiting = 16")]
    [InlineData(1_300, "")]
    public void Transactions_that_lose_their_quorum_leave_room_for_the_own_prefix(int count, string settings)
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, $"{Rules}\n{settings}");
        var client = cluster.ClientAt("1.1");
        Done(client, Pair("one/", "old"));
        for (var first = 0; first < count; first += 100)
        {
            var keys = Enumerable.Range(first, Math.Min(100, count - first));
            Done(client, new Transact([.. keys.SelectMany(static key => Pair($"{key}", "old").Commands)]));
        }

        cluster.World.Advance(TimeSpan.FromSeconds(3));
        var interrupted = cluster.ClientAt("1.1");
        Done(interrupted, Pair("0", "old"));
        for (var key = 0; key < count; key++)
        {
            interrupted.Send(Pair($"{key}", "new"), static _ => { });
        }

        CutOffZoneOne(cluster);
        cluster.World.Advance(TimeSpan.FromSeconds(12));
        Done(client, Pair("one/", "new"));

        cluster.Network.Heal();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        var parts = Done(cluster.ClientAt("2.1"), new Transact([new Get("0a"), new Get("0b")])).Parts!;
        Assert.Equal(parts[0].Text, parts[1].Text);
        cluster.ThrowIfFailed();

        static Transact Pair(string prefix, string value) =>
            new([new Set($"{prefix}a", value), new Set($"{prefix}b", value)]);
    }

    [Fact]
    public void A_minority_does_not_confirm_its_outdated_placement()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        var old = cluster.Epochs.Newest.Placement!;
        CutOffZoneOne(cluster);
        Assert.Null(Apply(cluster, new Placement(1, null, [old.Rules[0]])));

        Assert.Contains("unreachable", Apply(cluster, old, "1.1"));
    }

    [Fact]
    public void A_repeated_request_waits_for_the_same_change()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        var first = cluster.ChangePlacement(new ReplicaId(2, 1), new Placement(1, null, []));

        Assert.Null(Apply(cluster, new Placement(1, null, [])));
        Assert.Null(Assert.Single(first).Error);
    }

    [Fact]
    public void The_voters_complete_a_change_whose_driver_crashed_after_asking_for_votes()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);
        var wanted = new Placement(1, null, []);
        cluster.ChangePlacement(new ReplicaId(2, 1), wanted);

        // The probe and phase 1 take a round trip each, and the votes are on their way back.
        cluster.World.Advance(TimeSpan.FromMilliseconds(165));
        cluster.Node("2.1").Crash();
        Assert.Equal(1, cluster.Epochs.Newest.Number);
        cluster.World.Advance(TimeSpan.FromSeconds(10));

        Assert.Equal((3, wanted), (cluster.Epochs.Newest.Number, cluster.Epochs.Newest.Placement));
    }

    [Fact]
    public void Impossible_changes_are_refused_with_their_reason()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, Rules);

        Assert.Contains("names zone 4", Apply(cluster, new Placement(1, null, [new("x", [1, 4], 0)])));
        Assert.Contains("at least 4", Apply(cluster, new Placement(3, null, [])));
        var left = cluster.ChangeMembers(cluster.Replicas[0], [], cluster.Replicas[6..]);
        Assert.Contains("the rule for \"three/\"", Assert.Single(left).Error);
    }

    [Fact]
    public void A_prefix_keeps_its_trailing_space()
    {
        using var cluster = Regions.Start(WPaxosProtocol.WPaxos, """placement = [{ zones = [1], prefix = "a " }]""");

        Assert.Equal("a ", Assert.Single(cluster.Epochs.Newest.Placement!.Rules).Prefix);
    }

    [Fact]
    public void Other_protocols_refuse_a_placement()
    {
        using var cluster = Regions.Start(WPaxosProtocol.M2Paxos);

        Assert.Contains("need algorithm = wpaxos", Apply(cluster, new Placement(1, null, [])));
    }

    [Theory]
    [InlineData(WorkloadKind.Keys)]
    [ExtendedData(WorkloadKind.Scans)]
    [Trait("Category", "swarm")]
    public void Rules_change_under_the_faults_of_the_swarm(WorkloadKind workload)
    {
        var options = new RunOptions { Zones = 3, Nodes = 1, Operations = 200, Clients = 6, Workload = workload };
        var reports = Enumerable.Range(1, 8).Select(seed => SimulationRun.Run(
            WPaxosProtocol.WPaxos, options with { Seed = (ulong)seed, Faults = FaultChoice.Parse("swarm,placement") }))
            .ToList();

        Assert.All(reports, static report => Assert.Null(report.Violation));
        Assert.Contains(reports, static report => report.Coverage["placements applied"] > 0);
    }

    private static void CutOffZoneOne(SimulatedCluster cluster)
    {
        string[] names = [.. cluster.Replicas.Select(static id => id.ToString())];
        cluster.Network.CutOneWay(names[..3], names[3..]);
        cluster.Network.CutOneWay(names[3..], names[..3]);
        cluster.World.Advance(TimeSpan.FromSeconds(2));
    }

    private static string? Apply(SimulatedCluster cluster, Placement placement, string at = "2.1")
    {
        var answers = cluster.ChangePlacement(ReplicaId.Parse(at), placement);
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        return Assert.Single(answers).Error;
    }

    private static void AssertStored(SimulatedCluster cluster, string replica, string key)
    {
        Assert.Equal(s_value, Done(cluster.ClientAt(replica), new Get(key)).Value?.ToArray());
        cluster.ThrowIfFailed();
    }

    private static Reply Done(SimulatedClient client, Command command)
    {
        var reply = client.Execute(command);
        Assert.True(reply.Outcome == Outcome.Done, $"{command}: {reply.Error}");
        return reply;
    }
}
