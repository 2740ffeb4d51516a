using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>A replica is ready only with evidence, and does not lose that evidence while the cluster works.</summary>
[Trait("Category", "medium")]
public sealed class ReadinessTests : IDisposable
{
    private const string LocalRule = """placement = [{ prefix = "local/", zones = [3], fz = 0 }]""";

    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(2, 1);
    private static readonly ReplicaId s_last = new(3, 1);

    private SimulatedCluster _cluster = null!;

    public static TheoryData<string> Recommended => ["paxos", "raft", "wpaxos"];

    public static TheoryData<string> All => HealthTests.Algorithms;

    public void Dispose()
    {
        using var cluster = _cluster;
        if (cluster.OwnSettings.Count == 0)
        {
            // Different settings are logged as an error.
            cluster.ThrowIfFailed();
        }
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    public void A_cut_in_either_direction_is_reported_within_five_seconds(string algorithm)
    {
        Start(algorithm);
        foreach (var (inbound, outbound) in new[] { (true, true), (true, false), (false, true) })
        {
            Cut(inbound, outbound);
            Run(4.5);
            Assert.Equal(ProblemKind.NoQuorum, ProblemOf(s_last)?.Kind);
            Assert.Null(ProblemOf(s_first));
            Cut(inbound: false, outbound: false);
            Run(2);
            AssertAllReady();
        }
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    public void A_restarted_replica_is_not_ready_until_its_peers_hear_the_new_process(string algorithm)
    {
        Start(algorithm);
        Cut(inbound: false, outbound: true);
        _cluster.Node(s_last).Restart();
        Throughout(5, () => Assert.NotNull(ProblemOf(s_last)));
    }

    [Theory]
    [InlineData("paxos", "")]
    [InlineData("wpaxos", "")]
    [InlineData("wpaxos", LocalRule)]
    [Trait("Category", "swarm")]
    public void A_replica_with_different_settings_is_not_ready(string algorithm, string settings)
    {
        Start(algorithm, $"read = leader, {settings}");
        _cluster.Tolerates = Tolerated.LoggedErrors;
        _cluster.OwnSettings[s_last] =
            ConfigurationFactory.ParseString("lease.duration = 450ms").WithFallback(_cluster.Settings);
        _cluster.Node(s_last).Restart();
        Throughout(5, () => Assert.NotNull(ProblemOf(s_last)), step: 0.01);
        Assert.Contains("different settings: 1.1, 2.1", ProblemOf(s_last)!.Message, StringComparison.Ordinal);
        Assert.Null(ProblemOf(s_first));
    }

    [Fact]
    public void A_zone_that_only_sends_is_no_part_of_a_phase_1_quorum()
    {
        Start("wpaxos", "grid.fz = 0");
        Cut(inbound: true, outbound: false);
        _cluster.Node(s_first).Restart();
        _cluster.Node(s_second).Restart();
        Run(10);
        Assert.Contains("the remaining voters own no key", ProblemOf(s_first)?.Message, StringComparison.Ordinal);

        Cut(inbound: false, outbound: false);
        UntilReady(s_first);
    }

    [Fact]
    public void An_isolated_zone_stays_ready_and_serves_its_own_prefix()
    {
        Start("wpaxos", LocalRule);
        Cut(inbound: true, outbound: true);
        Throughout(6, AssertAllReady);
        Write(s_last, "local/key");

        _cluster.Node(s_last).Restart();
        Run(5);
        Write(s_last, "local/key");

        // It first tries to decide its stored votes for keys that need the other zones.
        UntilReady(s_last);
        Throughout(4, AssertAllReady);
    }

    [Theory]
    [InlineData("wpaxos", LocalRule, 3)]
    [InlineData("wpaxos", "grid.fz = 0", 3)]
    [InlineData("wpaxos", "", 1)]
    [InlineData("paxos", "", 1)]
    [InlineData("raft", "", 1)]
    [Trait("Category", "swarm")]
    public void The_majority_stays_ready_when_a_zone_returns(string algorithm, string settings, int writingZone)
    {
        Start(algorithm, settings);
        var client = _cluster.AddClient([writingZone == 3 ? s_last : s_first]);
        WriteAll(1);
        var isOwnedBefore = settings == "grid.fz = 0";
        if (isOwnedBefore)
        {
            WriteAll(5000);
            Run(2);
        }

        Cut(inbound: true, outbound: true);
        Run(5);
        WriteAll(5000);
        Run(1);
        _cluster.Network.Options = _cluster.Network.Options with { Bandwidth = 8_000_000 };
        Cut(inbound: false, outbound: false);
        var seconds = 0.0;
        Throughout(30, () => seconds += ProblemOf(s_first) is null || ProblemOf(s_second) is null ? 0 : 0.25);
        AssertAllReady();
        Assert.Equal(0, seconds);

        void WriteAll(int count)
        {
            foreach (var keys in Enumerable.Range(0, count).Chunk(250))
            {
                var open = keys.Length;
                foreach (var key in keys)
                {
                    client.Send(
                        new Set($"local/{key}", new byte[1000]), reply => open -= reply.Outcome == Outcome.Done ? 1 : 0);
                }

                _cluster.World.Run(() => open == 0, TimeSpan.FromSeconds(5));
                Assert.Equal(0, open);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_replacement_is_not_ready_until_it_votes(string algorithm)
    {
        Start(algorithm);
        _cluster.Node(s_last).Crash();
        _cluster.Node(s_last).Disk.Wipe();
        _cluster.Joining.Add(s_last);
        _cluster.Node(s_last).Start();
        UntilReady(s_last);
        Assert.True(_cluster.Epochs.Newest is { IsJoint: false, Number: > 1, Voters.Length: 3 });
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_restarted_voter_is_not_ready_until_it_has_what_it_missed(string algorithm)
    {
        Start(algorithm);
        _cluster.Node(s_last).Crash();
        for (var key = 0; key < 20; key++)
        {
            Write(s_first, $"key{key}", bytes: 50_000);
        }

        Run(1);
        _cluster.Network.Options = _cluster.Network.Options with { Bandwidth = 4_000_000 };
        _cluster.Node(s_last).Start();
        UntilReady(s_last);
        var progress = algorithm == "wpaxos" ? "objects" : "executed";
        Assert.Equal(
            _cluster.StatusOf(s_first)!.Find("learner", progress) ?? "not reported",
            _cluster.StatusOf(s_last)!.Find("learner", progress));
    }

    /// <summary>A replica whose clock stood still learns of its lag only from the writes that stay missing.</summary>
    [Theory]
    [InlineData("paxos", false)]
    [InlineData("paxos", true)]
    [InlineData("raft", false)]
    [InlineData("raft", true)]
    [InlineData("wpaxos", false)]
    [InlineData("wpaxos", true)]
    [Trait("Category", "swarm")]
    public void A_paused_voter_is_not_ready_while_it_lacks_a_few_large_values(string algorithm, bool stopsClock)
    {
        Start(algorithm);
        var system = _cluster.Node(s_last).System;
        (stopsClock ? system.Suspend : (Action)system.Pause)();

        // These messages wait at the paused replica, and say nothing of the later writes.
        Run(1.5);
        Cut(inbound: true, outbound: true);
        for (var key = 0; key < 20; key++)
        {
            Write(s_first, $"key{key}", bytes: 100_000);
        }

        Run(3);
        _cluster.Network.Options = _cluster.Network.Options with { Bandwidth = 1_500_000 };
        Cut(inbound: false, outbound: false);
        system.Resume();
        Run(stopsClock ? 4 : 1.5);
        Assert.Equal(ProblemKind.CatchingUp, ProblemOf(s_last)?.Kind);

        UntilReady(s_last);
        var progress = algorithm == "wpaxos" ? "objects" : "executed";
        Assert.Equal(
            _cluster.StatusOf(s_first)!.Find("learner", progress) ?? "not reported",
            _cluster.StatusOf(s_last)!.Find("learner", progress));
    }

    /// <summary>After 30 s, the background comparisons list writes that the loaded replicas fetch slowly.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void Replicas_stay_ready_while_a_bulk_load_in_every_zone_fills_their_links()
    {
        var options = new ClusterOptions
        {
            Zones = 3,
            Nodes = 3,
            Settings = "grid.fz = 1",
            Network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(20)) },
        };
        _cluster = new SimulatedCluster(ProtocolList.Find("wpaxos"), options) { SendsKeepalives = true };
        _cluster.Start();
        Run(4);
        _cluster.Network.Options = _cluster.Network.Options with { Bandwidth = 4_000_000 };
        var written = 0;
        Array.ForEach([s_first, s_second, s_last], Load);

        Throughout(40, AssertAllReady, step: 0.5);
        Assert.InRange(written, 100, int.MaxValue);

        void Load(ReplicaId id)
        {
            var (client, count) = (_cluster.AddClient([id]), 0);
            for (var writer = 0; writer < 8; writer++)
            {
                WriteNext();
            }

            void WriteNext() => client.Send(new Set($"{id}/{count++ % 200}", new byte[20_000]), reply =>
            {
                written += reply.Outcome == Outcome.Done ? 1 : 0;
                WriteNext();
            });
        }
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void Replicas_stay_ready_under_steady_writes_although_messages_are_lost(string algorithm)
    {
        Start(algorithm);
        var client = _cluster.AddClient([s_first]);
        var count = 0;
        Throughout(10, () =>
        {
            client.Send(new Set($"key{count % 3}", new byte[1000]), static _ => { });
            _cluster.Network.Link(s_first, s_last).IsCut = ++count % 20 == 0;
            Assert.All(_cluster.Replicas, id => Assert.NotEqual(ProblemKind.CatchingUp, ProblemOf(id)?.Kind));
        }, step: 0.02);
    }

    [Theory]
    [MemberData(nameof(All))]
    [Trait("Category", "swarm")]
    public void Replicas_stay_ready_when_idle_and_under_load_and_are_ready_after_a_restart(string algorithm)
    {
        Start(algorithm);
        Throughout(12, AssertAllConnected);
        var client = _cluster.AddClient();
        Throughout(4, () =>
        {
            client.Send(new Set("key", new byte[1]), static _ => { });
            AssertAllConnected();
        });

        _cluster.Node(s_last).Crash();
        Run(4);
        _cluster.Node(s_last).Start();
        UntilReady(s_last);
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    public void A_single_replica_is_ready(string algorithm)
    {
        Start(algorithm, zones: 1);
        Throughout(5, AssertAllReady);
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_saturated_link_raises_no_alarm(string algorithm)
    {
        Start(algorithm, "client.timeout = 30s");
        _cluster.Network.Options = _cluster.Network.Options with { Bandwidth = 1_500_000 };
        Outcome? outcome = null;
        _cluster.AddClient([s_first]).Send(new Set("key", new byte[1_000_000]), reply => outcome = reply.Outcome);
        Throughout(25, AssertAllConnected);
        Assert.Equal(Outcome.Done, outcome);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Sweeps_raise_no_alarm()
    {
        Start("wpaxos", "store.reclaim-bytes = 1, sessions.result-retention = 1s");
        var generation = _cluster.Epochs.Newest.Generation.Number;
        var problems = new List<HealthProblem?>();
        _cluster.AddClient([s_first]).Execute(new Delete("key"));
        _cluster.EpochBegan += (id, _) =>
            _cluster.Tell(id, StatusRequest.Instance, status => problems.Add(ProblemOf((ReplicaStatus)status)));
        Throughout(10, AssertAllReady, step: 0.02);
        Assert.True(_cluster.Epochs.Newest.Generation.Number > generation);
        Assert.NotEmpty(problems);
        Assert.All(problems, Assert.Null);
    }

    /// <summary>A protocol with a leader elects one in each epoch, and is not ready for that moment.</summary>
    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void Voters_keep_their_quorum_while_a_zone_joins(string algorithm)
    {
        Start(algorithm);
        _cluster.StartSpares();
        _cluster.ChangeMembers(s_first, _cluster.Spares, []);
        Throughout(
            4, () => Assert.Equal(ProblemKind.NoLeader, ProblemOf(s_second)?.Kind ?? ProblemKind.NoLeader), step: 0.01);
        Assert.Null(ProblemOf(_cluster.Spares[0]));
    }

    private void Start(string algorithm, string settings = "", int zones = 3)
    {
        var options = new ClusterOptions
        {
            Zones = zones,
            Nodes = 1,
            SpareZones = 1,
            Settings = algorithm == "wpaxos" && zones > 1 ? $"grid.fz = 1, {settings}" : settings,
            Network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(20)) },
        };
        _cluster = new SimulatedCluster(ProtocolList.Find(algorithm), options) { SendsKeepalives = true };
        _cluster.Start();
        Run(4);
        Write(s_first, "key");
    }

    private void Write(ReplicaId at, string key, int bytes = 1) =>
        Assert.Equal(Outcome.Done, _cluster.AddClient([at]).Execute(new Set(key, new byte[bytes])).Outcome);

    private void Cut(bool inbound, bool outbound)
    {
        foreach (var peer in new[] { s_first, s_second })
        {
            _cluster.Network.Link(peer, s_last).IsCut = inbound;
            _cluster.Network.Link(s_last, peer).IsCut = outbound;
        }
    }

    private HealthProblem? ProblemOf(ReplicaStatus status) => status.Parse().FindProblem(_cluster.Protocol.NeedsLeader);

    private HealthProblem? ProblemOf(ReplicaId id)
    {
        ReplicaStatus? status = null;
        _cluster.Tell(id, StatusRequest.Instance, answer => status = (ReplicaStatus)answer);
        _cluster.World.Run(() => status is not null, TimeSpan.FromSeconds(3));
        return ProblemOf(status!);
    }

    private void UntilReady(ReplicaId id)
    {
        for (var step = 0; ProblemOf(id) is { } problem; step++)
        {
            Assert.True(step < 1000, problem.Message);
            Run(0.02);
        }
    }

    private void AssertAllReady() => Assert.All(_cluster.Replicas, id => Assert.Null(ProblemOf(id)));

    private void AssertAllConnected() => Assert.All(_cluster.Replicas, id =>
    {
        var status = _cluster.StatusOf(id)!;
        Assert.Null(ProblemOf(status));
        Assert.Null(status.Find("links", "unavailable"));
    });

    private void Throughout(double seconds, Action check, double step = 0.25)
    {
        for (var passed = 0.0; passed < seconds; passed += step)
        {
            Run(step);
            check();
        }
    }

    private void Run(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}
