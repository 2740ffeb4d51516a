using System.Globalization;
using System.Text;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Writes are refused at the quota, in every protocol, and everything that frees space goes on.</summary>
[Trait("Category", "medium")]
public sealed class QuotaTests
{
    private const int Quota = 200 << 10;
    private const int ValueBytes = 10_000;

    private static readonly TimeSpan Settle = TimeSpan.FromSeconds(3);

    public static TheoryData<string> Names => EveryProtocolTests.Names;

    [Theory]
    [InlineData("raft", true)]
    [InlineData("wpaxos", true)]
    [InlineData("epaxos", true)]
    [InlineData("raft", false)]
    [InlineData("paxos", false)]
    [InlineData("wpaxos", false)]
    [InlineData("epaxos", false)]
    public void A_replica_that_lags_behind_the_deletes_limits_nobody(string name, bool hangsDisk)
    {
        using var cluster = Start(name);
        var at = cluster.Protocol.ProposesAnywhere ? cluster.Replicas[0] : cluster.Leader!.Value;
        var (client, lagging) = (cluster.AddClient([at]), cluster.Replicas.Last(replica => replica != at));
        Assert.Null(client.Execute(Large("k", 150_000)).Error);
        cluster.World.Advance(Settle);
        if (hangsDisk)
        {
            cluster.Node(lagging).Disk.Stall(TimeSpan.FromHours(1));
        }
        else
        {
            foreach (var other in cluster.Replicas.Remove(lagging))
            {
                cluster.Network.Link(other.ToString(), lagging.ToString()).Loss = 1;
            }
        }

        Assert.Null(client.Execute(new Delete("k")).Error);
        cluster.World.Advance(4 * Settle);

        Assert.Null(client.Execute(Large("k", 140_000)).Error);
        AssertFull(client.Execute(Large("k", 130_000)));
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void A_full_store_refuses_writes_also_after_a_restart_until_keys_are_deleted(string name)
    {
        using var cluster = Start(name);
        var client = cluster.AddClient();

        // A gateway learns of other zones' writes late. The test of a burst covers writes without a pause.
        var (written, refusal) = Fill(client, () => cluster.World.Advance(TimeSpan.FromMilliseconds(50)));
        Assert.InRange(written, 8, 24);
        Assert.Equal(Outcome.Failed, refusal.Outcome);
        Assert.Matches(@"the store is full: replica \S+ uses [\d.]+ KiB of its quota of 200 KiB", refusal.Error);
        Assert.Null(client.Execute(new Get($"k{written}")).Value);

        foreach (var node in cluster.Nodes)
        {
            node.Restart();
        }

        // A restarted replica of wpaxos has its last writes only as votes, until it has learned their decisions again.
        cluster.World.Advance(3 * Settle);
        client = cluster.AddClient();
        foreach (var replica in cluster.Replicas)
        {
            AssertFull(cluster.AddClient([replica], zone: replica.Zone).Execute(Large($"at {replica}", 100_000)));
        }

        for (var key = 0; key < written; key++)
        {
            Assert.Equal(ValueBytes, client.Execute(new Get($"k{key}")).Value?.Length);
            Assert.Equal(Outcome.Done, client.Execute(new Delete($"k{key}")).Outcome);
        }

        // Per-object protocols hold a deleted value until the result of the delete expires.
        cluster.World.Advance(4 * Settle);
        Assert.Null(client.Execute(Large("again", 100_000)).Error);
        cluster.ThrowIfFailed();
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void A_burst_of_ten_times_the_quota_is_cut_off_and_refused_writes_have_no_effect(string name)
    {
        using var cluster = Start(name);
        var client = cluster.AddClient();
        var replies = new Dictionary<string, Reply>();
        foreach (var key in Enumerable.Range(0, 200).Select(static number => $"k{number}"))
        {
            client.Send(Large(key), reply => replies.Add(key, reply));
        }

        cluster.World.Run(() => replies.Count == 200, TimeSpan.FromSeconds(30));
        cluster.World.Advance(Settle);
        Assert.InRange(replies.Values.Count(static reply => reply.Outcome != Outcome.Failed), 1, Quota / ValueBytes);
        Assert.All(replies.Where(static pair => pair.Value.Outcome == Outcome.Failed),
            pair => Assert.Null(client.Execute(new Get(pair.Key)).Value));
        cluster.ThrowIfFailed();
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void A_change_reaches_a_replica_that_was_down_and_survives_restarts(string name)
    {
        using var cluster = Start(name);
        cluster.Nodes[2].Crash();
        Change(cluster, new ChangeQuota(1, 1 << 20));
        cluster.Nodes[0].Crash();
        cluster.Nodes[2].Start();
        cluster.World.Advance(Settle);

        // Alone, so that only its journal can tell it.
        cluster.Nodes[1].Crash();
        cluster.Nodes[2].Restart();
        cluster.World.Advance(Settle);
        Assert.Equal(1 << 20, Figure(cluster, cluster.Replicas[2], "quota"));

        cluster.Start();
        cluster.World.Advance(2 * Settle);
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(Large("large", 2 * Quota)).Outcome);
        Change(cluster, new ChangeQuota(2, 0));
        Assert.All(cluster.Replicas, replica => Assert.Equal(Quota, Figure(cluster, replica, "quota")));
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("epaxos")]
    [InlineData("wpaxos")]
    [InlineData("abd")]
    public void A_replica_that_joins_gets_the_quota_and_the_others_keep_their_usage(string name)
    {
        using var cluster = Start(name, spareZones: 1);
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(Large("k")).Outcome);
        Change(cluster, new ChangeQuota(1, 1 << 20));
        cluster.StartSpares();
        cluster.World.Advance(Settle);
        cluster.ChangeMembers(cluster.Replicas[0], cluster.Spares, []);
        cluster.World.Advance(2 * Settle);
        Assert.Equal(1 << 20, Figure(cluster, cluster.Spares[0], "quota"));
        Assert.InRange(Figure(cluster, cluster.Replicas[0], "quota_used"), ValueBytes, ValueBytes + 1000);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("epaxos")]
    [InlineData("wpaxos")]
    [InlineData("abd")]
    public void The_data_of_a_removed_replica_that_keeps_running_does_not_block_writes(string name)
    {
        using var cluster = Start(name);
        var client = cluster.AddClient([cluster.Replicas[0]]);
        Assert.Equal(Outcome.Done, client.Execute(Large("large", 150_000)).Outcome);
        cluster.World.Advance(Settle);
        cluster.ChangeMembers(cluster.Replicas[0], [], [cluster.Replicas[2]]);
        cluster.World.Advance(2 * Settle);
        Assert.Equal(Outcome.Done, client.Execute(new Delete("large")).Outcome);
        cluster.World.Advance(4 * Settle);

        Assert.Null(client.Execute(Large("at a voter", 60_000)).Error);
        Assert.Null(cluster.AddClient([cluster.Replicas[2]], zone: 3).Execute(Large("passed on", 60_000)).Error);
        cluster.ThrowIfFailed();
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void A_replica_that_missed_the_deletes_frees_their_space_when_it_returns(string name)
    {
        using var cluster = Start(name);
        var client = cluster.AddClient([cluster.Replicas[0]]);
        Assert.Equal(Outcome.Done, client.Execute(Large("large", 150_000)).Outcome);
        cluster.World.Advance(Settle);
        cluster.Nodes[2].Crash();
        cluster.World.Advance(2 * Settle);
        Assert.Equal(Outcome.Done, client.Execute(new Delete("large")).Outcome);
        cluster.World.Advance(Settle);
        cluster.Nodes[2].Start();
        cluster.World.Advance(8 * Settle);

        Assert.Null(client.Execute(Large("again", 100_000)).Error);
        cluster.ThrowIfFailed();
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void A_key_that_moved_to_another_zone_is_freed_in_every_zone(string name)
    {
        using var cluster = Start(name);
        var (near, far) = (cluster.AddClient([cluster.Replicas[0]]), cluster.AddClient([cluster.Replicas[2]], zone: 3));
        Assert.Equal(Outcome.Done, near.Execute(Large("large", 150_000)).Outcome);
        for (var read = 0; read < 10; read++)
        {
            Assert.Equal(Outcome.Done, far.Execute(new Get("large")).Outcome);
        }

        Assert.Equal(Outcome.Done, far.Execute(new Delete("large")).Outcome);
        cluster.World.Advance(4 * Settle);
        Assert.All(cluster.Replicas, replica => Assert.InRange(Figure(cluster, replica, "quota_used"), 0, 10_000));
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void No_change_can_use_up_the_versions()
    {
        using var cluster = new PlainCluster("paxos", 1, 3, "store.quota = 200k");
        Assert.NotNull(Change(long.MaxValue).Error);
        Assert.Null(Change(int.MaxValue).Error);
        Assert.Null(Change(int.MaxValue + 1L).Error);

        QuotaChanged Change(long version) =>
            Assert.IsType<QuotaChanged>(cluster.AskReplica(cluster.Replicas[0], new ChangeQuota(version, Quota)));
    }

    [Fact]
    public void A_replica_without_the_data_refuses_writes_that_a_peer_has_no_room_for()
    {
        using var cluster = Start("vpaxos");
        var (near, far) = (cluster.AddClient([cluster.Replicas[0]]), cluster.AddClient([cluster.Replicas[2]], zone: 3));
        Assert.Equal(Outcome.Done, near.Execute(Large("large", 150_000)).Outcome);
        cluster.World.Advance(Settle);
        Assert.InRange(Figure(cluster, cluster.Replicas[2], "quota_used"), 0, 10_000);
        Assert.Contains("replica 1.1 uses", far.Execute(Large("more", 100_000)).Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_refused_retry_of_an_accepted_write_is_not_reported_as_failed()
    {
        using var cluster = Start("paxos");
        var client = cluster.AddClient();
        Assert.Equal(Outcome.Done, client.Execute(Large("first")).Outcome);

        // The write is executed, but its answer is lost. It fills the store, so its second copy is refused.
        Reply? reply = null;
        client.Send(Large("last", 150_000), answer => reply = answer);
        var leader = cluster.Leader!.Value;
        while (Figure(cluster, leader, "keys") < 2)
        {
            cluster.World.Advance(TimeSpan.FromMicroseconds(10));
            cluster.Network.Link(leader.ToString(), client.Name).Loss = 1;
        }

        cluster.World.Run(() => reply is not null, TimeSpan.FromSeconds(30));
        Assert.Equal(Outcome.Unknown, reply!.Outcome);
        Assert.Contains(StoreQuota.Refusal, reply.Error, StringComparison.Ordinal);
        Assert.Equal(150_000, cluster.AddClient().Execute(new Get("last")).Value?.Length);
    }

    [Fact]
    public void Above_the_quota_only_commands_that_store_something_are_refused()
    {
        using var cluster = new PlainCluster("paxos", 1, 3, "store.quota = 200k");
        var at = cluster.Replicas[1];
        cluster.Do(at, new GrantLease(TimeSpan.FromMinutes(1)) { Id = 7 });
        cluster.Do(at, new Put("lock/7", new byte[100]) { Lease = 7 });
        cluster.Do(at, new Put("other", new byte[100]));
        Assert.Equal(new QuotaChanged(null), cluster.AskReplica(at, new ChangeQuota(1, 1)));
        cluster.Pass();

        var put = new Put("new", new byte[1]);
        var nested = new Conditional([], [], [new Conditional([], [put], [])]);
        Assert.All<Command>([put, nested, new GrantLease(TimeSpan.FromHours(1))], command =>
            Assert.Equal(StoreFault.Full, Assert.IsType<StoreRefusal>(cluster.Send(at, command).Store).Fault));
        AssertFull(cluster.Send(at, new Transact([new Delete("other"), Large("new")])));
        AssertFull(cluster.Send(at, new CompareAndSet("new", null, new byte[1])));

        var release = new Conditional([], [new DeleteRange(KeyRange.Of("lock/7"))], []);
        Assert.All<Command>(
            [
                new Scan(KeyRange.Prefix("lock/")), new RenewLeases([7]), release, new RevokeLease(7), new Compact(2),
                new Transact([new Get("other"), new Delete("other")]), new DeleteRange(KeyRange.Prefix("o")),
            ],
            command => cluster.Do(at, command));
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void Runs_with_faults_at_the_quota_pass_every_check(string name)
    {
        var refused = 0;
        foreach (var seed in ExtendedRun.Seeds(1, 8, () => refused > 0))
        {
            var report = SimulationRun.Run(ProtocolList.Find(name), new RunOptions
            {
                Seed = seed,
                Zones = 3,
                Nodes = 1,
                Operations = 300,
                Clients = 100,

                // The state fits, as the liveness check needs, but not the writes of all clients at once. With a log
                // for each key, retained results count too, so they must expire within the 20 s of that check.
                Settings = $"store.quota = {(name == "abd" ? 4 : 16)}k, store.max-versions = 1, "
                    + "sessions.result-retention = 5s",
            });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            refused += report.History.Operations.Count(static operation => operation.Ok == false);
        }

        Assert.True(refused > 0, "No write was refused, so the quota was not exercised.");
    }

    private static SimulatedCluster Start(string name, int spareZones = 0)
    {
        var cluster = new SimulatedCluster(ProtocolList.Find(name), new ClusterOptions
        {
            Zones = 3,
            Nodes = 1,
            SpareZones = spareZones,
            Settings = "store.quota = 200k, sessions.result-retention = 2s",
        });
        cluster.Start();
        cluster.World.Advance(Settle);
        return cluster;
    }

    private static Set Large(string key, int bytes = ValueBytes) =>
        new(key, Encoding.UTF8.GetBytes(key.PadRight(bytes)));

    private static (int Written, Reply Refusal) Fill(SimulatedClient client, Action? beforeEach = null)
    {
        for (var written = 0; ; written++)
        {
            beforeEach?.Invoke();
            if (client.Execute(Large($"k{written}")) is var reply && (reply.Outcome != Outcome.Done || written == 100))
            {
                return (written, reply);
            }
        }
    }

    private static void AssertFull(Reply reply)
    {
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Contains(StoreQuota.Refusal, reply.Error, StringComparison.Ordinal);
    }

    private static void Change(SimulatedCluster cluster, ChangeQuota change)
    {
        cluster.World.Adopt();
        cluster.Nodes[0].System.ActorSystem.ActorSelection("/user/replica").Tell(change, ActorRefs.Nobody);
        cluster.World.Advance(Settle);
    }

    private static long Figure(SimulatedCluster cluster, ReplicaId replica, string name) =>
        long.Parse(cluster.StatusOf(replica)!.Find(KernelRoles.Gateway, name)!, CultureInfo.InvariantCulture);
}
