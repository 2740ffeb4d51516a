using System.Globalization;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The limits on old versions where each key has its own log.</summary>
[Trait("Category", "medium")]
public sealed class KeyRetentionTests
{
    private const int Quota = 400_000;
    private const int ValueBytes = 4000;

    private static readonly ClusterOptions s_upgraded = new() { Settings = $"store.quota = {Quota}" };
    private static readonly ClusterOptions s_new = s_upgraded with { IsNew = true };
    private static readonly SetRetention s_twoVersions = new() { MaxVersions = 2 };

    private int _writes;

    [Theory]
    [InlineData("wpaxos", 10)]
    [InlineData("wpaxos", 72)]
    [InlineData("m2paxos", 10)]
    [InlineData("kpaxos", 10)]
    public void Overwrites_do_not_fill_the_store(string algorithm, int keys)
    {
        using var store = new StoreCluster(algorithm, s_new);
        for (var round = 0; round < 220 / keys; round++)
        {
            Overwrite(store.Client, keys);
            Assert.InRange(OldBytes(store).Max(), 0, Quota / 4);
            store.Advance(0.3);
        }

        store.AssertSound();
    }

    [Fact]
    public void An_upgraded_cluster_limits_versions_while_a_voter_is_down()
    {
        using var store = new StoreCluster("wpaxos", s_upgraded);
        var client = store.Cluster.AddClient([store.First]);
        store.Cluster.Node("1.3").Crash();
        store.Advance(3);

        Overwrite(client, keys: 10, times: 7);

        store.Cluster.Node("1.3").Start();
        store.AssertSound();
        Assert.All(OldBytes(store), static bytes => Assert.InRange(bytes, 1, Quota / 4));
    }

    [Fact]
    public void Tiny_versions_are_trimmed_only_for_the_operator_because_that_frees_no_space()
    {
        using var store = new StoreCluster("wpaxos", s_new);
        for (byte write = 0; write < 40; write++)
        {
            store.Do<PutResult>(new Put($"k{write / 2}", new[] { write }));
        }

        store.Advance(1);
        var used = Figures(store, "quota_used").Max();
        SetQuota(store, used);
        Assert.InRange(Figures(store, "quota_used").Max(), 0, used);
        Assert.False(Retention(store).IsTrimming);

        store.Do<RetentionResult>(new SetRetention { MaxOldVersionBytes = 0 });
        store.Advance(5);
        Assert.Equal(0, OldBytes(store).Max());
    }

    [Theory]
    [InlineData(2, 3, "grid.fz = 0")]
    [InlineData(3, 1, "grid.fz = 1")]
    public void A_full_store_recovers_while_the_owner_of_the_versions_is_down(int zones, int nodes, string settings)
    {
        var owner = new ReplicaId(2, 1);
        using var store = new StoreCluster(
            "wpaxos", s_new with { Zones = zones, Nodes = nodes, Settings = $"{s_new.Settings}, {settings}" });
        Overwrite(store.Cluster.AddClient([owner], zone: 2), keys: 1, times: 16);
        Assert.Equal(owner, store.Cluster.LeaderOf("k0"));
        store.Advance(1);
        store.Cluster.Node(owner).Crash();
        SetQuota(store, 10 * ValueBytes);
        store.Advance(5);
        store.Do<PutResult>(new Put("new", Value()));

        store.Cluster.Node(owner).Start();
        store.AssertSound();
    }

    [Fact]
    public void A_proposer_that_has_not_learned_the_limit_keeps_the_one_that_a_write_carries()
    {
        var context = new ReplicaContext
        {
            Self = new(1, 1),
            Quorums = null!,
            Links = null!,
            Store = null!,
            Journal = null!,
            Settings = Config.Empty,
            StateMachine = static () => new KeyValueStore(),
            Random = null!,
            StoreMonitor = new(),
        };
        context.StoreMonitor.Allow(FeatureLevel.WriteLimits);
        var floors = new KeyFloors(context, context.StoreMonitor.Attach(new KeyValueStore()));

        Assert.Null(floors.Stamp(StoreBodies.Keyed([(byte)KeyValueOperation.Delete, 1, 107], limit: new(1000))));
    }

    [Fact]
    public void The_smallest_quota_applies_to_the_keys_of_every_owner()
    {
        using var store = new StoreCluster("wpaxos", s_new, static cluster =>
        {
            cluster.OwnSettings[cluster.Replicas[0]] =
                ConfigurationFactory.ParseString("store.quota = 1g").WithFallback(cluster.Settings);
            cluster.Start();
        });
        var client = store.Cluster.AddClient([store.First]);
        for (var round = 0; round < 16; round++)
        {
            Overwrite(client, keys: 10);
            store.Advance(0.5);
        }
    }

    [Fact]
    public void With_room_to_spare_a_key_keeps_its_versions()
    {
        using var store = new StoreCluster("wpaxos", s_upgraded);
        Overwrite(store.Client, keys: 1, times: 20);
        Assert.Equal(new(null, 16, null, 15 * (ValueBytes + 2), false), Retention(store));
        store.Refused(new SetRetention { HistoryBytes = 0 }, StoreFault.NoOrder);
        Assert.Equal(Outcome.Failed, store.Client.Execute(new TrimKey(new("k0"), 1)).Outcome);
        store.Advance(3);
        Assert.Equal(16, Versions(store, "k0"));
    }

    [Theory]
    [InlineData("wpaxos", 5)]
    [InlineData("paxos", 4)]
    [InlineData("wankeeper", 4)]
    public void A_new_cluster_starts_at_the_level_only_if_its_protocol_uses_it(string algorithm, byte level)
    {
        using var store = new StoreCluster(algorithm, s_new);
        Assert.Equal((FeatureLevel)level, BootstrapFeatures.Of(store.Cluster.Epochs.Newest!.Identity?.Id).Level);
    }

    [Fact]
    public void A_full_store_says_what_takes_the_space_and_recovers_when_revisions_are_allowed()
    {
        var options = s_upgraded with { Settings = $"{s_upgraded.Settings}, store.revisions = off" };
        using var store = new StoreCluster("wpaxos", options);
        var error = Enumerable.Range(0, 160).Select(key => store.Client.Execute(new Set($"k{key % 10}", Value())).Error)
            .First(static error => error is not null);
        Assert.Matches(@"values take 39\.1 KiB, old versions 3\d\d.* KiB", error);

        store.RestartWithRevisions();
        store.Advance(5);
        Assert.All(OldBytes(store), static bytes => Assert.InRange(bytes, 1, Quota / 4));
        Overwrite(store.Client, keys: 20);
        store.AssertSound();
    }

    [Fact]
    public void Trimming_changes_no_entry_and_moves_no_key_even_while_its_owner_is_down()
    {
        using var store = new StoreCluster("wpaxos", s_new with { Zones = 2 });
        var owner = ReplicaId.Parse("2.2");
        Overwrite(store.Cluster.AddClient([owner], zone: 2), keys: 1, times: 5);
        var watcher = new KeyListener(store, KeyRange.All);
        store.Cluster.Node(owner).Crash();
        store.Do<RetentionResult>(s_twoVersions);
        store.Advance(5);
        Assert.True(Retention(store).IsTrimming);
        watcher.Heard.Clear();

        store.Cluster.Node(owner).Start();
        store.Advance(5);
        Assert.Equal(new(null, 2, null, ValueBytes + 2, false), Retention(store));
        Assert.Equal(owner, store.Cluster.LeaderOf("k0"));
        Assert.Empty(watcher.Heard);
        var entry = store.Do<ScanResult>(new Scan(KeyRange.Of("k0"))).Entries[0];
        Assert.Equal((6, 5), (entry.ModRevision, entry.Version));
        store.AssertSound();
    }

    [Fact]
    public void Limits_outlast_a_sweep_restarts_and_the_replacement_of_all_voters()
    {
        using var store = new StoreCluster("wpaxos", s_new with
        {
            SpareZones = 1,
            Settings = $"{s_new.Settings}, store.reclaim-bytes = 1, sessions.result-retention = 1s",
        });
        var cluster = store.Cluster;
        store.Do<RetentionResult>(new SetRetention { MaxVersions = 20 });
        store.Advance(1);
        Overwrite(store.Client, keys: 1, times: 22);
        store.Client.Execute(new Set("dead", "v"));
        store.Client.Execute(new Delete("dead"));
        store.Advance(15);
        Assert.NotEqual(0, cluster.Epochs.Newest!.Generation.Number);
        Assert.All(cluster.Replicas, id => cluster.Node(id).Restart());
        cluster.StartSpares();
        store.Advance(5);
        var answers = cluster.ChangeMembers(cluster.Replicas[0], cluster.Spares, cluster.Replicas);
        store.Advance(10);
        Assert.Null(Assert.Single(answers).Error);

        var client = cluster.AddClient(cluster.Spares, zone: 2);
        Assert.Equal(
            new RetentionResult(null, 20, null, 19 * (ValueBytes + 2), false),
            client.Execute(new GetRetention()).Store);
        client.Execute(new SetRetention { MaxOldVersionBytes = 0 });
        store.Advance(3);
        Assert.Equal(new RetentionResult(null, 20, 0, 0, false), client.Execute(new GetRetention()).Store);
    }

    [Fact]
    public void A_watch_gets_every_write_of_a_slot_although_the_key_keeps_one_version()
    {
        using var store = new StoreCluster("wpaxos", s_new with { Zones = 2 });
        store.Do<RetentionResult>(new SetRetention { MaxVersions = 1 });
        var watcher = new KeyListener(store, KeyRange.Of("k"));
        Array.ForEach(["a", "b", "c", "d"], value => store.Client.Send(new Set("k", value), static _ => { }));
        store.Advance(2);

        Assert.Equal(["k 2 a", "k 3 b", "k 4 c", "k 5 d"], watcher.Heard);
        Assert.Equal(1, Versions(store, "k"));
    }

    [Fact]
    public void Replicas_agree_while_limits_change_during_transactions_and_restarts() => RunWithFaults(seed: 1);

    [ExtendedFact]
    [Trait("Category", "swarm")]
    public void Replicas_agree_with_more_seeds() => Assert.All(Enumerable.Range(2, 40), RunWithFaults);

    private static RetentionResult Retention(StoreCluster store) =>
        store.Do<RetentionResult>(new GetRetention { Mode = ReadMode.Any });

    private static int Versions(StoreCluster store, string key) =>
        store.Client.Execute(new GetHistory(key)).Versions!.Count;

    private static IEnumerable<long> OldBytes(StoreCluster store) => Figures(store, "old_version_bytes");

    private static IEnumerable<long> Figures(StoreCluster store, string name) => store.Cluster.Replicas.Select(id =>
        long.Parse(store.Cluster.StatusOf(id)!.Find(KernelRoles.Gateway, name)!, CultureInfo.InvariantCulture));

    private static void SetQuota(StoreCluster store, long bytes)
    {
        Assert.Null(Ask<QuotaChanged>(store, new ChangeQuota(1, bytes)).Error);
        store.Advance(4);
    }

    private static T Ask<T>(StoreCluster store, object request)
    {
        object? answer = null;
        store.Cluster.World.Adopt();
        store.Cluster.Tell(store.First, request, reply => answer = reply);
        store.Cluster.World.Run(() => answer is not null, TimeSpan.FromSeconds(30));
        return Assert.IsType<T>(answer);
    }

    private void RunWithFaults(int seed)
    {
        using var store = new StoreCluster("wpaxos", s_new with { Seed = (ulong)seed });
        var (random, cluster) = (new Random(seed), store.Cluster);
        var clients = cluster.Replicas.Select(id => cluster.AddClient([id])).ToArray();
        for (var step = 1; step <= 200; step++)
        {
            var key = random.Next(6);
            Command command = random.Next(20) switch
            {
                0 => new SetRetention { MaxVersions = random.Next(1, 25), MaxOldVersionBytes = random.Next(Quota / 2) },
                1 => new Delete($"k{key}"),
                < 8 => new Conditional([], [new Put($"k{key}", Value()), new Put($"k{key + 1}", Value())], []),
                _ => new Put($"k{key}", Value()),
            };
            clients[random.Next(clients.Length)].Send(command, static _ => { });
            store.Advance(random.NextDouble() / 10);
            if (step % 40 == 0)
            {
                cluster.Nodes[random.Next(clients.Length)].Restart();
            }
        }

        store.Advance(10);
        store.AssertSound();
        Assert.InRange(Assert.Single(OldBytes(store).Distinct()), 0, Quota / 4);
    }

    private byte[] Value() => [.. BitConverter.GetBytes(++_writes), .. new byte[ValueBytes - sizeof(int)]];

    private void Overwrite(SimulatedClient client, int keys, int times = 1)
    {
        for (var write = 0; write < keys * times; write++)
        {
            Assert.Null(client.Execute(new Put($"k{write % keys}", Value())).Error);
        }
    }
}
