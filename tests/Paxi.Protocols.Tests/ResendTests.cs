using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests;

/// <summary>A client resends lost commands soon, and late ones hardly ever. All times are simulated.</summary>
[Trait("Category", "swarm")]
public sealed class ResendTests(ITestOutputHelper output) : IDisposable
{
    private static readonly string[] s_protocols = ["paxos", "raft", "wpaxos"];
    private static readonly string[] s_faults = ["killed", "frozen", "cut off"];
    private static readonly RenewLeases s_renewal = new([1]);

    private readonly List<(ReplicaId To, ClientRequests Requests)> _sent = [];
    private readonly List<TimeSpan> _latencies = [];
    private SimulatedCluster _cluster = null!;
    private ReplicaId _leader;
    private int _commands;

    public static TheoryData<string> Protocols => [.. s_protocols];

    private double AttemptsPerCommand => (double)_sent.Sum(static sent => sent.Requests.Block.Count) / _commands;

    public void Dispose() => _cluster?.Dispose();

    [Theory]
    [InlineData("paxos", false)]
    [InlineData("raft", false)]
    [InlineData("wpaxos", false)]
    [InlineData("paxos", true)]
    [InlineData("raft", true)]
    [InlineData("wpaxos", true)]
    public void The_backlog_of_an_outage_drains_under_normal_load(string protocol, bool writes)
    {
        Start(protocol);
        var clients = Enumerable.Range(0, 4).Select(_ => Open(_leader, bytes: 20_000)).ToList();

        // A write goes to two peers.
        Limit(megabits: writes ? 20 : 10);
        foreach (var replica in _cluster.Replicas)
        {
            clients.ForEach(client => _cluster.Network.Link(client.Name, $"{replica}").Clog(TimeSpan.FromSeconds(3)));
        }

        // These commands need 56 % of the bandwidth, and continue after the outage. Writes drain more slowly, even with
        // a retry interval that is longer than their latency.
        var secondsToRecover = writes ? 25 : 10;
        for (var sent = 0; sent < (3 + secondsToRecover) * 35; sent++)
        {
            Send(clients[sent % clients.Count], writes ? new Set("k0", new byte[20_000]) : new Get("k0"));
            _cluster.World.Advance(TimeSpan.FromSeconds(1.0 / 35));
        }

        AssertDone(maxAttempts: 1.2);
        Assert.InRange(_latencies.TakeLast(35).Max().TotalSeconds, 0, 0.2);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void Reads_that_wait_behind_other_results_are_sent_once(string protocol)
    {
        Start(protocol);
        var client = Open(_leader, bytes: 100_000);
        Limit(megabits: 40);
        Repeat(200, _ => Send(client, new Get("k0")));
        AssertDone(maxAttempts: 1);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_burst_with_late_replies_is_not_repeated(string protocol)
    {
        Start(protocol);
        var client = OpenWithFullWindow();
        DelayReplies(client, TimeSpan.FromSeconds(3));
        Repeat(60, _ => Send(client, new Set("k0", new byte[20_000])));
        AssertDone(maxAttempts: 64.0 / 60);
    }

    [Theory]
    [InlineData("paxos", null)]
    [InlineData("raft", null)]
    [InlineData("wpaxos", null)]
    [InlineData("wpaxos", ReadMode.Log)]
    [InlineData("wpaxos", ReadMode.Leader)]
    [InlineData("abd", ReadMode.Log)]
    public void A_sequential_client_learns_that_replies_are_late(string protocol, ReadMode? reads)
    {
        Start(protocol);
        var client = Open(_leader);
        DelayReplies(client, TimeSpan.FromSeconds(2));
        Repeat(25, _ =>
        {
            Send(client, reads is { } mode ? new Get("k0") { Mode = mode } : new Set("k0", new byte[1]));
            Finish();
        });
        AssertDone(maxAttempts: 1.2);
    }

    [Fact]
    public void Results_that_exceed_the_limit_of_a_batch_are_requested_again_at_once()
    {
        Start("paxos");
        var client = Open(_cluster.Replicas.First(replica => replica != _leader), bytes: 1_000_000, stays: true);
        Repeat(70, _ => Send(client, new Get("k0")));
        AssertDone(maxAttempts: 1.05);
        Assert.InRange(_latencies.Max().TotalSeconds, 0, 0.2);
    }

    [Fact]
    public void Reads_follow_the_writes_to_another_replica()
    {
        Start("wpaxos");
        var client = Open(_leader);
        var read = new Get("k0") { Mode = ReadMode.Leader };
        client.Execute(read);
        var link = _cluster.Network.Link(client.Name, $"{_leader}");
        link.IsCut = true;
        client.Execute(new Set("k0", new byte[1]));
        link.IsCut = false;

        _sent.Clear();
        client.Execute(read);
        client.Execute(new Set("k0", new byte[1]));
        Assert.Single(_sent.Select(static sent => sent.To).Distinct());
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_replica_reports_the_loss_of_the_proposer_to_which_it_forwarded(string protocol)
    {
        Start(protocol, "client.retry-interval = 1h");
        Assert.InRange(FailOver("frozen", isAtLeader: false), 0, 1.5);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_client_fails_over_without_notices(string protocol) => Assert.All(s_faults, fault =>
    {
        Start(protocol, hasNotices: false);
        Assert.InRange(FailOver(fault, isAtLeader: true), 0, 2.5);
    });

    /// <summary>The new owner answers each resend twice: directly, and through the replica that got it.</summary>
    [Fact]
    public void Two_replies_of_one_execution_do_not_delay_other_lost_commands() => Assert.All(s_faults, fault =>
    {
        Start("wpaxos", hasNotices: false);
        Assert.InRange(FailOver(fault, isAtLeader: false), 0, 2);
    });

    [Fact]
    public void Results_of_ended_commands_do_not_delay_an_earlier_lost_one()
    {
        Start("paxos");
        var client = Open(_leader);
        DelayReplies(client, TimeSpan.FromMilliseconds(100));
        SendAndLose(client, new Get("k0"));
        var impatient = new Get("k0") { Timeout = TimeSpan.FromMilliseconds(20) };
        ForTenSeconds(() => client.Send(impatient, static _ => { }));
        Assert.InRange(Assert.Single(_latencies).TotalSeconds, 0, 1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(20_000)]
    public void A_write_of_any_size_tries_one_replica_per_retry_interval(int bytes)
    {
        Start("paxos");
        var client = Open(_leader);
        _cluster.Network.Loses = message => message is ClientRequests && _sent.Count <= 3;
        Send(client, new Set("k0", new byte[bytes]));
        AssertDone(maxAttempts: 4);
        Assert.InRange(_latencies.Max().TotalSeconds, 1.5, 2);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_stall_that_has_ended_does_not_delay_a_failover(string protocol)
    {
        Start(protocol);
        var client = Open(_leader);
        DelayReplies(client, TimeSpan.FromSeconds(3));
        Repeat(10, _ => Send(client, new Get("k0")));
        _cluster.World.Advance(TimeSpan.FromSeconds(6));
        DelayReplies(client, TimeSpan.FromMilliseconds(1));
        Repeat(2, _ => client.Execute(new Get("k0")));
        _cluster.Node(_sent[^1].To).Pause();
        Send(client, new Set("k0", new byte[1]));
        AssertDone(maxAttempts: 2);
        Assert.InRange(_latencies[^1].TotalSeconds, 0, 2.1);
    }

    [Fact]
    public void A_lost_renewal_does_not_take_turns_with_other_overdue_commands()
    {
        Start("paxos");
        var client = Open(_leader);
        client.Execute(s_renewal);
        _cluster.Network.Loses = static message => message is ClientRequests { SizeHint: > 1000, Block.Count: 1 };
        Repeat(20, _ => client.Send(new Set("stuck", new byte[1000]), static _ => { }));
        SendAndLose(client, s_renewal);
        ForTenSeconds(() => client.Send(new Get("k0"), static _ => { }));
        Assert.InRange(Assert.Single(_latencies).TotalSeconds, 0, 0.7);
    }

    [Fact]
    public void Commands_that_get_no_answer_do_not_keep_a_lost_one_waiting()
    {
        Start("wpaxos");
        var client = OpenWithFullWindow();

        // Each of these writes is larger than a block, so it is lost alone.
        _cluster.Network.Loses = static message => message is ClientRequests { SizeHint: > 500_000 };
        Repeat(14, _ => client.Send(new Set("stuck", new byte[530_000]), static _ => { }));
        _cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        SendAndLose(client, new Get("k0"));
        ForTenSeconds(() => client.Send(new Get("k0"), static _ => { }));
        Assert.InRange(Assert.Single(_latencies).TotalSeconds, 0, 2.5);
    }

    [Fact]
    public void A_large_write_without_an_answer_does_not_block_those_for_other_keys()
    {
        Start("wpaxos");
        var client = Open(_leader);
        _cluster.Network.Loses = static message => message is ClientRequests { SizeHint: > 500_000 };
        client.Send(new Set("stuck", new byte[600_000]), static _ => { });
        Send(client, new Set("k0", new byte[20_000]));
        Finish();
        Assert.InRange(Assert.Single(_latencies).TotalSeconds, 0, 0.7);
    }

    [Fact]
    public void A_renewal_does_not_wait_for_the_results_of_earlier_reads()
    {
        Start("paxos");
        var client = Open(_leader);
        client.Execute(s_renewal);
        Repeat(40, read =>
        {
            _cluster.Network.Link($"{_leader}", client.Name).Delay =
                DelayDistribution.Constant(TimeSpan.FromMilliseconds(200 * read));
            client.Send(new Get("k0"), static _ => { });
            _cluster.World.Advance(TimeSpan.FromMilliseconds(20));
        });
        Send(client, s_renewal);
        Finish();
        Assert.InRange(Assert.Single(_latencies).TotalSeconds, 0, 1.1);
    }

    [Fact]
    public void A_renewal_and_the_opening_of_its_session_bypass_a_connection_that_is_full_of_writes()
    {
        Start("paxos");
        var client = Open(_leader);
        client.Execute(s_renewal);
        _cluster.Network.Link(client.Name, $"{_leader}").Clog(TimeSpan.FromSeconds(8));
        client.Send(new Set("k0", new byte[600_000]), static _ => { });
        Send(client, s_renewal);
        Finish();
        Assert.InRange(Assert.Single(_latencies).TotalSeconds, 0, 2);
    }

    [Fact]
    public void A_small_answer_does_not_release_all_large_writes()
    {
        Start("paxos");
        var client = OpenWithFullWindow();
        _cluster.Network.Loses = static message => message is ClientRequests { SizeHint: > 100_000 };
        Repeat(20, _ => Send(client, new Set("k0", new byte[100_000])));
        SendAndLose(client, new Get("k0"));
        _cluster.World.Advance(TimeSpan.FromSeconds(0.9));
        Assert.Single(_latencies);
        Assert.InRange(AttemptsPerCommand, 1, 1.2);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void Lost_writes_of_medium_size_follow_their_trial_in_one_round_trip(string protocol)
    {
        Start(protocol);
        var client = OpenWithFullWindow();
        DelayReplies(client, TimeSpan.FromMilliseconds(200));
        _cluster.Network.Link(client.Name, $"{_leader}").IsCut = true;
        Repeat(20, _ => Send(client, new Set("k0", new byte[50_000])));
        AssertDone(maxAttempts: 2);
        Assert.InRange((_latencies.Max() - _latencies.Min()).TotalSeconds, 0, 0.3);
    }

    [Fact]
    public void A_client_with_two_replicas_does_not_send_every_trial_to_the_silent_one()
    {
        Start("paxos");
        var other = _cluster.Replicas.First(replica => replica != _leader);
        var client = _cluster.AddClient([_leader, other]);
        client.Execute(new Set("k0", new byte[1]));
        _cluster.Network.Link(client.Name, $"{other}").IsCut = true;
        SendAndLose(client, new Get("k0"));
        ForTenSeconds(() => client.Send(new Get("k0"), static _ => { }));
        Assert.InRange(Assert.Single(_latencies).TotalSeconds, 0, 2);
    }

    [Fact]
    public void A_command_that_is_always_dropped_backs_off()
    {
        Start("paxos");
        var client = Open(_leader);
        _cluster.Network.Loses = static message => message is ClientRequests;
        Send(client, new Get("k0"));
        _cluster.World.Advance(TimeSpan.FromMilliseconds(20));
        var notice = new DropNotice(_sent[0].Requests.Session, NeedsPause: true, [3]);
        ForTenSeconds(() => client.Actor.Tell(notice.ToReplies(), null));
        Assert.InRange(AttemptsPerCommand, 5, 12);
    }

    [Fact]
    public void The_rest_of_a_burst_is_not_sent_when_its_first_writes_time_out()
    {
        Start("paxos");
        var client = OpenWithFullWindow();
        _cluster.Network.Loses = static message => message is ClientRequests { SizeHint: > 100_000 };
        var outcomes = new List<Outcome>();
        Repeat(30, _ =>
        {
            client.Send(new Set("k0", new byte[1_000_000]), reply => outcomes.Add(reply.Outcome));
            _cluster.World.Advance(TimeSpan.FromMilliseconds(20));
        });
        _cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(Outcome.Done, client.Execute(new Set("k0", new byte[1])).Outcome);
        _cluster.World.Advance(TimeSpan.FromSeconds(1));

        // Nine writes fill the window. The others were never sent, so their outcome is known.
        Assert.Equal(9, outcomes.Count(static outcome => outcome == Outcome.Unknown));
        Assert.Equal(21, outcomes.Count(static outcome => outcome == Outcome.Failed));
    }

    [Fact]
    public void A_trial_at_another_replica_does_not_lose_the_results_of_a_third()
    {
        Start("wpaxos");
        var client = Open(_leader);
        var slow = _cluster.Replicas[2];
        WriteKeysAt(slow, keys: 40);
        DelayReplies(client, TimeSpan.FromMilliseconds(700));
        _cluster.Network.Link(slow, _leader).Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(300));
        Send(client, new Set("k0", new byte[1]));

        // These results reach the client's replica after the trial of the first write has been passed on to it.
        _cluster.World.Advance(TimeSpan.FromMilliseconds(400));
        Repeat(40, key => Send(client, new Set($"other{key}", new byte[1])));
        Send(client, new Set("k0", new byte[1]));
        AssertDone(maxAttempts: 1.1);
    }

    [Fact]
    public void The_suspicion_of_an_owner_does_not_repeat_large_writes_to_another()
    {
        Start("wpaxos");
        var client = OpenWithFullWindow();
        var unsteady = _cluster.Node(_cluster.Replicas[1]);
        WriteKeysAt(unsteady.Id, keys: 3);
        Limit(megabits: 4);
        var timeout = TimeSpan.FromSeconds(30);
        Repeat(8, key => Send(client, new Set($"k{key}", new byte[200_000]) { Timeout = timeout }));
        Repeat(3, key =>
        {
            Send(client, new Set($"other{key}", new byte[1]) { Timeout = timeout });
            unsteady.Pause();
            _cluster.World.Advance(TimeSpan.FromSeconds(0.9));
            unsteady.Resume();
            _cluster.World.Advance(TimeSpan.FromSeconds(1));
        });
        Finish();
        var bytesPerByte = _sent.Sum(static sent => sent.Requests.Block.Payload.Length) / 1_600_000.0;
        output.WriteLine($"{bytesPerByte:0.00} bytes per byte, {_latencies.Count} done");
        Assert.InRange(bytesPerByte, 1, 1.2);
        Assert.Equal(_commands, _latencies.Count);
    }

    [Fact]
    public void Only_the_large_writes_to_a_lost_owner_are_repeated()
    {
        Start("wpaxos", "client.retry-interval = 1h");
        var client = Open(_leader);
        WriteKeysAt(_cluster.Replicas[1], keys: 4);
        _cluster.Node(_cluster.Replicas[1]).Pause();
        _cluster.Network.Link(_leader, _cluster.Replicas[2]).Delay =
            DelayDistribution.Constant(TimeSpan.FromMilliseconds(200));
        Repeat(4, key => Send(client, new Set($"other{key}", new byte[20_000])));
        Repeat(16, _ =>
        {
            Send(client, new Set("k0", new byte[20_000]));
            _cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        });
        AssertDone(maxAttempts: 24.0 / 20);
    }

    [Fact]
    public void Large_writes_are_repeated_for_each_of_two_lost_owners()
    {
        Start("wpaxos", "client.retry-interval = 1h", replicas: 5);
        var client = Open(_leader);
        Repeat(2, key => _cluster.AddClient([_cluster.Replicas[key + 1]]).Execute(new Set($"other{key}", new byte[1])));
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        _sent.Clear();
        Repeat(2, key =>
        {
            _cluster.Node(_cluster.Replicas[key + 1]).Pause();
            Send(client, new Set($"other{key}", new byte[20_000]));
            _cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        });
        AssertDone(maxAttempts: 2);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void All_lock_commands_survive_an_outage_after_which_a_replica_stays_frozen(int frozen)
    {
        var client = StartForLocks("wpaxos");
        DelayReplies(client, TimeSpan.FromMilliseconds(200));
        _cluster.Node(_cluster.Replicas[frozen]).Pause();
        _cluster.Network.Loses = static message => message is ClientRequests;

        // The renewals of 1,000 locks are spread over a third of their 10 s, and the outage lasts 5.5 s.
        Repeat(50, _ =>
        {
            Repeat(20, key => Send(client, LockWrite(key)));
            _cluster.World.Advance(TimeSpan.FromMilliseconds(66));
        });
        _cluster.World.Advance(TimeSpan.FromSeconds(2.2));
        _cluster.Network.Loses = static _ => false;
        Finish();
        Assert.Equal(_commands, _latencies.Count);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_backlog_of_lock_commands_drains_under_normal_load(string protocol)
    {
        var client = StartForLocks(protocol);

        // The values need half of the bandwidth.
        Limit(megabits: 16);
        foreach (var replica in _cluster.Replicas)
        {
            _cluster.Network.Link(client.Name, $"{replica}").Clog(TimeSpan.FromSeconds(2.5));
        }

        ForTenSeconds(() => Repeat(20, key => Send(client, LockWrite(key, bytes: 2500))));
        Finish();
        Assert.Equal(_commands, _latencies.Count);
        Assert.InRange(_latencies.TakeLast(20).Max().TotalSeconds, 0, 0.2);
    }

    [Theory]
    [InlineData("paxos", false)]
    [InlineData("wpaxos", false)]
    [InlineData("paxos", true)]
    [InlineData("wpaxos", true)]
    public void Many_lost_lock_commands_are_repeated_soon(string protocol, bool isFrozen)
    {
        var client = StartForLocks(protocol);
        _cluster.Network.Link(client.Name, $"{_leader}").IsCut = true;
        if (isFrozen)
        {
            _cluster.Node(_leader).Pause();
        }

        Repeat(10, _ =>
        {
            Repeat(20, key => Send(client, LockWrite(key)));
            _cluster.World.Advance(TimeSpan.FromMilliseconds(10));
        });
        AssertDone(maxAttempts: 2);
        Assert.InRange(_latencies.Max().TotalSeconds, 0, 0.7);
    }

    [Fact]
    public void Every_lock_command_is_repeated_within_half_of_its_time()
    {
        var client = StartForLocks("paxos");
        _cluster.Network.Loses = static message => message is ClientRequests;
        Repeat(500, key => Send(client, LockWrite(key)));
        _cluster.World.Advance(TimeSpan.FromSeconds(3.4));
        Assert.True(AttemptsPerCommand >= 2);
    }

    /// <summary>Prints the mean and the maximum, over ten seeds, of the slowest write.</summary>
    [ExtendedFact]
    public void Failovers_are_fast()
    {
        bool[] both = [true, false];
        var cases = from protocol in s_protocols
                    from fault in s_faults
                    from isAtLeader in both
                    from hasNotices in both
                    select (protocol, fault, isAtLeader, hasNotices);
        Assert.All(cases, one =>
        {
            var seconds = Enumerable.Range(1, 10).Select(seed =>
            {
                Start(one.protocol, hasNotices: one.hasNotices, seed: (ulong)seed);
                return FailOver(one.fault, one.isAtLeader);
            }).ToList();
            output.WriteLine($"{one}: {seconds.Average():0.00} s, at most {seconds.Max():0.00} s");
            Assert.InRange(seconds.Max(), 0, 2);
        });
    }

    private static void Repeat(int times, Action<int> action) => Enumerable.Range(0, times).ToList().ForEach(action);

    private void Start(string protocol, string settings = "", bool hasNotices = true, ulong seed = 1, int replicas = 3)
    {
        _cluster?.Dispose();
        _cluster = new SimulatedCluster(
            ProtocolList.Find(protocol),
            new ClusterOptions { Seed = seed, ZoneSizes = [replicas], Settings = settings });
        _cluster.Network.Loses = message =>
            !hasNotices && message is IClientReply reply && DropNotice.Read(reply) is not null;
        _cluster.Network.Moved += (kind, delivery) =>
        {
            if (kind == "send" && delivery.Message is ClientRequests requests)
            {
                _sent.Add((ReplicaId.Parse(delivery.Link.To.Name), requests));
            }
        };
        _cluster.Start();
        _cluster.World.Advance(TimeSpan.FromSeconds(2));
        _leader = _cluster.Leader ?? _cluster.Replicas[0];
    }

    /// <summary>Adds a client that has written <c>k0</c>, and resets the counts.</summary>
    /// <param name="stays">Whether it ignores leader hints, as the client behind an HTTP port does.</param>
    private SimulatedClient Open(ReplicaId at, int bytes = 1, bool stays = false)
    {
        var client = _cluster.AddClient(
            _cluster.Replicas.OrderBy(replica => replica != at), settings => settings with { Own = stays ? 1 : null });
        Assert.Equal(Outcome.Done, client.Execute(new Set("k0", new byte[bytes])).Outcome);
        _sent.Clear();
        _latencies.Clear();
        _commands = 0;
        return client;
    }

    /// <summary>After one large write that is answered at once, a client sends a burst without waiting.</summary>
    private SimulatedClient OpenWithFullWindow()
    {
        var client = Open(_leader);
        client.Execute(new Set("large", new byte[600_000]));
        _cluster.World.Advance(TimeSpan.FromMilliseconds(100));
        _sent.Clear();
        return client;
    }

    /// <returns>The seconds that the slowest write took. Ten begin at the fault, and 30 follow within 1.5 s.</returns>
    private double FailOver(string fault, bool isAtLeader)
    {
        var client = Open(_leader);
        Repeat(10, key => client.Execute(new Set($"k{key}", new byte[1])));
        client = isAtLeader ? client : Open(_cluster.Replicas.First(replica => replica != _leader), stays: true);
        switch (fault)
        {
            case "killed":
                _cluster.Node(_leader).Crash();
                break;
            case "frozen":
                _cluster.Node(_leader).Pause();
                break;
            default:
                foreach (var peer in _cluster.Replicas.Remove(_leader))
                {
                    _cluster.Network.Link(_leader, peer).IsCut = _cluster.Network.Link(peer, _leader).IsCut = true;
                }

                break;
        }

        Repeat(40, write =>
        {
            Send(client, new Set($"k{write % 10}", new byte[1]));
            _cluster.World.Advance(TimeSpan.FromMilliseconds(write < 10 ? 0 : 50));
        });
        Finish();
        Assert.Equal(_commands, _latencies.Count);
        return _latencies.Max().TotalSeconds;
    }

    /// <summary>Makes a replica the owner of the keys from <c>other0</c> on. These writes are not counted.</summary>
    private void WriteKeysAt(ReplicaId owner, int keys)
    {
        var client = _cluster.AddClient([owner]);
        Repeat(keys, key => client.Execute(new Set($"other{key}", new byte[1])));
        _cluster.World.Advance(TimeSpan.FromSeconds(1));
        _sent.Clear();
    }

    /// <summary>It has as much time as the renewal of a lock of 10 s.</summary>
    private static Put LockWrite(int key, int bytes = 1) =>
        new($"lock{key % 20}", new byte[bytes]) { HasPriority = true, Timeout = TimeSpan.FromSeconds(6.6) };

    private SimulatedClient StartForLocks(string protocol)
    {
        Start(protocol);
        var client = Open(_leader);
        Repeat(20, key => Assert.Equal(Outcome.Done, client.Execute(LockWrite(key)).Outcome));
        _sent.Clear();
        return client;
    }

    private void Limit(int megabits)
    {
        _cluster.Network.LimitsReplies = true;
        _cluster.Network.Options = _cluster.Network.Options with { Bandwidth = megabits * 1_000_000L };
    }

    private void DelayReplies(SimulatedClient client, TimeSpan delay)
    {
        foreach (var replica in _cluster.Replicas)
        {
            _cluster.Network.Link($"{replica}", client.Name).Delay = DelayDistribution.Constant(delay);
        }
    }

    private void Send(SimulatedClient client, Command command)
    {
        var start = _cluster.World.Now;
        _commands++;
        client.Send(command, reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                _latencies.Add(_cluster.World.Now - start);
            }
            else
            {
                output.WriteLine($"After {_cluster.World.Now - start}: {reply.Error}");
            }
        });
    }

    private void SendAndLose(SimulatedClient client, Command command)
    {
        var usual = _cluster.Network.Loses;
        _cluster.Network.Loses = static message => message is ClientRequests;
        Send(client, command);
        _cluster.World.Advance(TimeSpan.FromMilliseconds(20));
        _cluster.Network.Loses = usual;
    }

    private void ForTenSeconds(Action action) => Repeat(100, _ =>
    {
        action();
        _cluster.World.Advance(TimeSpan.FromMilliseconds(100));
    });

    private void Finish() => _cluster.World.Run(() => _latencies.Count == _commands, TimeSpan.FromSeconds(10));

    private void AssertDone(double maxAttempts)
    {
        Finish();
        output.WriteLine($"{_latencies.Count} of {_commands} done, with {AttemptsPerCommand:0.00} attempts each");
        output.WriteLine($"The slowest took {_latencies.DefaultIfEmpty().Max().TotalSeconds:0.00} s");
        Assert.InRange(AttemptsPerCommand, 1, maxAttempts);
        Assert.Equal(_commands, _latencies.Count);
    }
}
