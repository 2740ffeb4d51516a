using System.Globalization;
using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Recovery and copies of thousands of keys, in three zones of one replica. All times are virtual.</summary>
[Trait("Category", "swarm")]
public sealed class LargeStoreTests : IDisposable
{
    private const string Eager = "store.reclaim-bytes = 1, sessions.result-retention = 1s";

    private static readonly ReplicaId s_third = new(3, 1);

    private SimulatedCluster _cluster = null!;
    private Func<IWireMessage, bool> _passes = static _ => true;
    private int _names;

    private long Sweeps => _cluster.Epochs.Newest.Generation.Number;

    public void Dispose()
    {
        using var cluster = _cluster;
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public void After_a_power_cut_a_quorum_without_the_owner_is_complete_when_it_is_ready(int secondsAlone)
    {
        Start(keys: 5000);
        Array.ForEach(["1.1", "2.1", "3.1"], id => _cluster.Node(id).Crash());
        UseLongLinks();
        _cluster.Node("2.1").Start();
        Pass(secondsAlone);
        _cluster.Node("3.1").Start();

        Within(8, () => IsReady("2.1") && IsReady("3.1"));
        Assert.Equal((5000, 5000), (Figure("2.1", "learner", "objects"), Figure("3.1", "learner", "objects")));
    }

    /// <summary>The keys exist only in votes. Each zone can decide its own prefix alone.</summary>
    [Theory]
    [InlineData("3.1", "2.1")]
    [InlineData("2.1", "3.1")]
    public void A_zone_that_started_alone_catches_up_when_a_quorum_forms(string first, string second)
    {
        Start(keys: 500, """
            placement = [{ prefix = "b/", zones = [2], fz = 0 }, { prefix = "c/", zones = [3], fz = 0 }]
            """);
        Array.ForEach(["1.1", "2.1", "3.1"], id => _cluster.Node(id).Crash());
        UseLongLinks();
        _cluster.Node(first).Start();
        Within(10, () => IsReady(first));
        _cluster.Node(second).Start();
        Within(2, () => _cluster.StatusOf(ReplicaId.Parse(first))!.Find("peers", "suspected") == "1.1");

        Within(8, () => IsComplete(first) & IsComplete(second));

        bool IsComplete(string at)
        {
            var isReady = IsReady(at);
            Assert.True(!isReady || Figure(at, "learner", "objects") == 500, $"{at} is ready without all keys");
            return isReady;
        }
    }

    [Fact]
    public void Keys_whose_zone_is_down_do_not_keep_the_others_from_recovering()
    {
        Start(keys: 0, "placement = [{ prefix = \"a/\", zones = [1, 2], fz = 1 }]");
        Write(300, name => $"a/{name}", valueBytes: 100_000);
        Write(1000, name => $"other/{name}", valueBytes: 8);
        Array.ForEach(["1.1", "2.1", "3.1"], id => _cluster.Node(id).Crash());
        Array.ForEach(["2.1", "3.1"], id => _cluster.Node(id).Start());
        Within(3, () => Figure("3.1", "learner", "objects") >= 1000);
        Within(8, () => IsReady("2.1") && IsReady("3.1"));

        _cluster.Node("1.1").Start();
        Within(5, () => Figure("3.1", "learner", "objects") == 1300);
    }

    [Fact]
    public void A_replica_is_not_ready_while_it_copies_what_it_missed_in_a_partition()
    {
        Start(keys: 0);
        _cluster.Network.CutOneWay(["1.1", "2.1"], ["3.1"]);
        Pass(1);
        Write(5000, name => $"key/{name}", valueBytes: 1000);
        Pass(1);
        UseLongLinks(bytesPerSecond: 1_000_000);
        _cluster.Network.Heal();
        Within(20, () => Figure("3.1", "learner", "objects") > 2500);
        Assert.False(IsReady("3.1"));
        Within(20, () => IsReady("3.1"));
        Assert.Equal(5000, Figure("3.1", "learner", "objects"));
    }

    [Fact]
    public void A_zone_that_fails_while_the_others_copy_its_keys_stops_no_sweep()
    {
        Start(keys: 0, $$"""{{Eager}}, placement = [{ prefix = "far/", zones = [3], fz = 0 }]""");
        _cluster.Network.CutOneWay(["1.1", "2.1"], ["3.1"]);
        _cluster.Network.CutOneWay(["3.1"], ["1.1", "2.1"]);
        Pass(1);
        Write(4000, name => $"far/{name}", valueBytes: 8, at: "3.1");
        Pass(1);
        _passes = static message => message is not (BulkStates or ObjectState);
        _cluster.Network.Heal();
        Within(10, () => Math.Min(Figure("1.1", "learner", "wanted"), Figure("2.1", "learner", "wanted")) > 3000);
        Pass(0.2);
        _cluster.Node(s_third).Crash();
        _passes = static _ => true;
        _cluster.ClientAt("1.1").Execute(new Delete("gone"));
        Within(10, () => Sweeps > 0);

        _cluster.Node(s_third).Start();
        Within(20, () => Figure("1.1", "learner", "objects") == 4000);
    }

    [Fact]
    public void Many_changed_keys_get_a_checkpoint_soon()
    {
        Start(keys: 2500);
        Within(3, () => Figure("2.1", "acceptor", "votes") == 0);
    }

    [Fact]
    public void A_replacement_takes_few_round_trips()
    {
        Start(keys: 8000);
        Pass(3);
        UseLongLinks();
        Replace();
        Within(10, IsReplaced);
        Assert.Equal(8000, Figure("3.1", "learner", "objects"));
    }

    [Fact]
    public void A_replacement_that_outlasts_the_timeout_finishes_while_keys_are_deleted()
    {
        Start(keys: 1500, $"{Eager}, epochs.change-timeout = 6s, snapshot.every-slots = 100", valueBytes: 8000);
        var client = _cluster.ClientAt("1.1");
        Pass(1);
        UseLongLinks(bytesPerSecond: 400_000);
        Replace();
        Within(90, () =>
        {
            client.Send(new Delete($"gone/{_names++}"), static _ => { });
            return IsReplaced();
        });

        var before = Sweeps;
        Within(20, () =>
        {
            client.Send(new Delete($"gone/{_names++}"), static _ => { });
            return Sweeps > before;
        });
    }

    /// <summary>Long keys and slow links make the reading of a table take long.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_joint_epoch_outlasts_the_timeout_only_while_the_copy_advances(bool advances)
    {
        Start(keys: 0, "epochs.change-timeout = 5s");
        Write(2000, name => $"{name}".PadRight(1000, 'k'), valueBytes: 8);
        Pass(1);
        UseLongLinks(bytesPerSecond: 300_000);
        _passes = message => advances || message is not Holdings { Index: > 0 };
        _cluster.Node(s_third).Crash();
        var answers = _cluster.ChangeMembers(_cluster.Replicas[0], [], [s_third]);
        Pass(6);
        Assert.True(_cluster.Epochs.Newest.IsJoint);
        Within(60, () => answers.Count > 0);
        Assert.Equal(advances, answers[0].Error is null);
    }

    /// <summary>A replica that loads a large journal is paused in the same way, and misses messages.</summary>
    [Fact]
    public void A_member_that_was_paused_does_not_roll_back_a_copy_that_advances()
    {
        Start(keys: 0, "epochs.change-timeout = 5s");
        Write(4000, name => $"{name}".PadRight(1000, 'k'), valueBytes: 8);
        Pass(1);
        UseLongLinks(bytesPerSecond: 300_000);
        var answers = _cluster.ChangeMembers(_cluster.Replicas[0], [], [s_third]);
        Within(5, () => Figure("1.1", "epochs", "epoch") + Figure("2.1", "epochs", "epoch") == 4);
        Pass(0.2);
        _cluster.Network.CutOneWay(["2.1", "3.1"], ["1.1"]);
        _cluster.Node("1.1").Pause();
        Pass(6);
        Assert.True(_cluster.Epochs.Newest.IsJoint);
        _cluster.Network.Heal();
        _cluster.Node("1.1").Resume();
        Within(60, () => answers.Count > 0);
        Assert.Null(answers[0].Error);
    }

    [Theory]
    [InlineData("no bulk answers")]
    [InlineData("lost, repeated and reordered messages")]
    [InlineData("a source that restarts")]
    public void A_copy_of_small_and_large_values_is_complete_despite(string fault)
    {
        Start(keys: 1000, "snapshot.every-slots = 1", valueBytes: 2000);
        Write(2, name => $"large/{name}", valueBytes: 600_000);
        UseLongLinks();
        _passes = message => fault[0] != 'n' || message is not BulkStates;
        if (fault[0] == 'l')
        {
            _cluster.Network.Options =
                _cluster.Network.Options with { Loss = 0.1, Duplication = 0.2, Reordering = 0.2, IsOrdered = false };
        }

        Replace();
        if (fault[0] == 'a')
        {
            Within(20, () => Figure("3.1", "learner", "objects") > 0);
            _cluster.Node("1.1").Restart();
        }

        Within(60, IsReplaced);
        Within(10, _cluster.HasConverged);
        Assert.Equal(1002, Figure("3.1", "learner", "objects"));
    }

    private void Start(int keys, string settings = "", int valueBytes = 8)
    {
        var protocol = AbsentReadTests.Filtered((_, message) => _passes(message));
        _cluster = new SimulatedCluster(
            protocol, new ClusterOptions { Zones = 3, Nodes = 1, IsNew = true, Settings = $"grid.fz = 1\n{settings}" });
        _cluster.Start();
        Pass(2);
        Write(keys, name => $"key/{name}", valueBytes);
    }

    private void Write(int count, Func<int, string> keyOf, int valueBytes, string at = "1.1")
    {
        var (client, open) = (_cluster.ClientAt(at), 0);
        foreach (var names in Enumerable.Range(0, count).Chunk(Math.Min(250, 4_000_000 / valueBytes)))
        {
            open = names.Length;
            foreach (var name in names)
            {
                var value = Encoding.UTF8.GetBytes($"{name}".PadRight(valueBytes));
                client.Send(new Set(keyOf(name), value), reply => open -= reply.Outcome == Outcome.Done ? 1 : 0);
            }

            _cluster.World.Run(() => open == 0, TimeSpan.FromSeconds(5));
            Assert.Equal(0, open);
        }
    }

    private void UseLongLinks(long? bytesPerSecond = null) => _cluster.Network.Options = new NetworkOptions
    {
        Delay = DelayDistribution.Zones(new double[,] { { 0.5, 100, 100 }, { 100, 0.5, 100 }, { 100, 100, 0.5 } }),
        Bandwidth = 8 * bytesPerSecond,
    };

    private void Replace()
    {
        _cluster.Node(s_third).Crash();
        _cluster.Node(s_third).Disk.Wipe();
        _cluster.Checks.LostDisk(s_third);
        _cluster.Joining.Add(s_third);
        _cluster.Node(s_third).Start();
        Within(30, () => !_cluster.Epochs.Newest.Members.Contains(s_third));
    }

    private bool IsReplaced() =>
        _cluster.Epochs.Newest is { IsJoint: false } epoch && epoch.Voters.Contains(s_third) && IsReady("3.1");

    private bool IsReady(string at) =>
        _cluster.StatusOf(ReplicaId.Parse(at)) is { } status && status.WhyNotReady(needsLeader: false) is null;

    private int Figure(string at, string role, string name) =>
        int.Parse(_cluster.StatusOf(ReplicaId.Parse(at))?.Find(role, name) ?? "0", CultureInfo.InvariantCulture);

    private void Pass(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    private void Within(int seconds, Func<bool> condition)
    {
        for (var steps = 0; !condition(); steps++)
        {
            Assert.True(steps < 10 * seconds, $"the condition did not hold within {seconds} s of virtual time");
            Pass(0.1);
        }
    }
}
