using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>
/// Replicas whose disks hold a second cluster, which was bootstrapped without the volumes of the real one. The
/// simulator's checks assume one cluster, so these tests look at states and replies instead.
/// </summary>
[Trait("Category", "medium")]
public sealed class SecondClusterTests : IDisposable
{
    private const int Tables = 8;
    private static readonly ReplicaId s_first = new(1, 1);
    private static readonly ReplicaId s_second = new(1, 2);
    private static readonly ReplicaId s_third = new(1, 3);
    private SimulatedCluster _cluster = null!;

    public void Dispose()
    {
        _cluster?.Tolerates = Tolerated.Everything;
        _cluster?.Dispose();
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    [InlineData("chain")]
    [InlineData("epaxos")]
    [InlineData("dynamo")]
    public void The_empty_pair_stops_when_the_voter_with_the_data_appears(string algorithm)
    {
        var volumes = BootstrapWithoutFirst(algorithm);
        Start(3, s_first);
        foreach (var id in _cluster.Replicas)
        {
            Assert.Equal(ReplicaState.Starting, Status(id).State);
            Assert.Contains("To keep the data of 1.1", Reason(id), StringComparison.Ordinal);
            Assert.Matches(@"1\.1 has [^(]*\(2 minutes old, created ", Reason(id));
            Assert.Matches(@"1\.[23] has [^(]*\(\d+ s old, created ", Reason(id));
            Assert.Contains("move their data directories aside", Reason(id), StringComparison.Ordinal);
        }

        // The first choice that the message offers.
        Mount(s_second, volumes.Second);
        Mount(s_third, volumes.Third);
        Start(20, s_second, s_third);
        Assert.All(_cluster.Replicas, id => Assert.Equal("old", Get(id, "k")));
    }

    [Fact]
    public void The_new_cluster_goes_on_when_the_old_directory_is_moved_aside()
    {
        BootstrapWithoutFirst("paxos");
        Put("k", "new", s_second);
        Start(3, s_first);
        Mount(s_first, []);
        Start(10, s_first);
        Assert.All(_cluster.Replicas, id => Assert.Equal("new", Get(id, "k")));
    }

    [Fact]
    public void The_empty_pair_stays_stopped_when_the_voter_with_the_data_goes_down_again()
    {
        BootstrapWithoutFirst("paxos");
        Start(3, s_first);
        _cluster.Node(s_first).Crash();
        Run(120);
        Assert.Contains("bootstrapped without the voter 1.1", Reason(s_second), StringComparison.Ordinal);
    }

    [Fact]
    public void The_empty_pair_does_not_serve_for_a_moment_when_it_restarts()
    {
        BootstrapWithoutFirst("paxos");
        Start(3, s_first);
        _cluster.Node(s_second).Restart();
        _cluster.Node(s_third).Restart();
        for (var step = 0; step < 500; step++)
        {
            Run(0.01);
            Assert.Equal(ReplicaState.Starting, Status(s_second).State);
        }
    }

    [Fact]
    public void A_stopped_cluster_does_not_remove_the_voter_with_the_data_as_unreachable()
    {
        const string Settings = "epochs { remove-unreachable = on, unreachable-after = 30s }";
        _cluster = new SimulatedCluster(
            ProtocolList.Find("paxos"), new ClusterOptions { Nodes = 5, IsNew = true, Settings = Settings });
        ReplicaId[] others = [.. _cluster.Replicas.Remove(s_first)];
        Start(3, [s_first, .. others]);
        Put("k", "old", s_first);
        _cluster.Node(s_first).Crash();
        Array.ForEach(others, id => Mount(id, []));
        _cluster.StartWithOnly(others);
        Run(10);
        Assert.Equal(ReplicaState.Running, Status(s_second).State);

        Start(90, s_first);
        Assert.All(others, id => Assert.Equal(ReplicaState.Starting, Status(id).State));
    }

    /// <summary>A machine without a battery for its clock starts in the past, so its journal seems the older.</summary>
    [Fact]
    public void The_empty_pair_stops_even_if_its_clocks_were_wrong()
    {
        BootstrapWithoutFirst("paxos");
        foreach (var id in (ReplicaId[])[s_second, s_third])
        {
            _cluster.Node(id).Crash();
            _cluster.Node(id).Disk.Store(EpochJournal.Created(1));
        }

        Start(10, s_first, s_second, s_third);
        Assert.Contains("bootstrapped without the voter 1.1", Reason(s_second), StringComparison.Ordinal);
    }

    [Fact]
    public void The_empty_pair_stops_for_a_journal_without_a_cluster_id()
    {
        BootstrapWithoutFirst("paxos");
        Mount(s_first, [EpochJournal.Decided(new Epoch(1, _cluster.Replicas))]);
        Start(10, s_first);
        Assert.Contains("a cluster without an ID", Reason(s_second), StringComparison.Ordinal);
    }

    /// <summary>1.3 had joined, so what answers in its place is no earlier self of this cluster, however old.</summary>
    [Fact]
    public void A_complete_cluster_keeps_serving_when_an_older_one_answers_for_a_dead_voter()
    {
        Make("paxos");
        Put("k", "v", s_first);
        var journals = _cluster.Replicas.Select(static id => KeyValuePair.Create(id, 10UL + id.Node));
        var other = new Epoch(1, _cluster.Replicas) { Identity = new DeploymentIdentity(5, 1, journals) };
        Mount(s_third, [EpochJournal.Decided(other), EpochJournal.Named(13), EpochJournal.Created(1)]);
        Start(30, s_third);
        Assert.Equal("v", Get(s_first, "k"));
        Assert.Equal("v", Get(s_second, "k"));
    }

    [Fact]
    public void A_voter_that_never_joined_and_later_bootstraps_alone_does_not_stop_the_cluster()
    {
        BootstrapWithoutFirst("paxos");
        Put("k", "v", s_second);
        Mount(s_first, []);
        _cluster.Files[s_first] = [s_first];
        Start(15, s_first);
        Assert.Equal("v", Get(s_second, "k"));
        Assert.Contains("--join ADDRESS", Reason(s_first), StringComparison.Ordinal);
    }

    /// <summary>The links refuse a peer in an epoch of the same number, and deliver its messages otherwise.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replaced_journal_never_joins_another_cluster(bool isInLaterEpoch)
    {
        Make("paxos");
        Put("k", "old", s_first);
        if (isInLaterEpoch)
        {
            Replace(s_third);
        }

        var (stale, oldId) = (CopyOf(s_second), ClusterOf(s_second));
        Replace(s_second);
        Mount(s_second, stale);
        Start(15, s_second);

        _cluster.Network.Partition(["1.2"]);
        Mount(s_first, []);
        Mount(s_third, []);
        _cluster.StartWithOnly(s_first, s_third);
        Run(15);
        _cluster.Network.Heal();
        var flood = _cluster.Network.Counters.Messages + 10_000;
        _cluster.World.Run(() => _cluster.Network.Counters.Messages >= flood, TimeSpan.FromSeconds(30));
        Assert.True(_cluster.Network.Counters.Messages < flood, "the replicas flood each other");
        Assert.Equal(ReplicaState.Starting, Status(s_second).State);
        Assert.Contains("move its data directory aside", Reason(s_second), StringComparison.Ordinal);
        Assert.Equal(oldId, ClusterOf(s_second));
        Assert.Equal(0UL, EpochJournal.Find(_cluster.Node(s_first).Store)!.Identity!.JournalOf(s_second));
        Put("k", "new", s_first);
    }

    [Fact]
    public void An_existing_cluster_restarts_and_replaces_a_voter_without_a_request()
    {
        _cluster = new SimulatedCluster(
            ProtocolList.Find("paxos"), new ClusterOptions { Nodes = 3, AwaitsBootstrap = true });
        Start(3, s_first, s_second, s_third);
        Put("k", "v", s_first);
        Replace(s_second);
        _cluster.Node(s_first).Crash();
        Run(5);
        Assert.Equal("v", Get(s_second, "k"));
    }

    [Theory]
    [InlineData(0, 0, "age unknown, size unknown")]
    [InlineData(long.MaxValue, 512, "age unknown, 0.5 KiB on disk")]
    [InlineData(86_400, 3L << 29, "3 days old, created 1970-01-02 00:00:00 UTC, 1.5 GiB on disk")]
    public void A_journal_is_described_by_what_is_known(long created, long bytes, string text) => Assert.Equal(
        text, new JournalSummary(s_first, created, bytes).Describe(DateTimeOffset.UnixEpoch.AddDays(4.5)));

    /// <summary>1.2 and 1.3 restart without their volumes, which are returned, and 1.1 stays down.</summary>
    private (JournalWrite[] Second, JournalWrite[] Third) BootstrapWithoutFirst(string algorithm)
    {
        Make(algorithm);
        Put("k", "old", s_first);
        Run(120);
        var volumes = (CopyOf(s_second), CopyOf(s_third));
        _cluster.Node(s_first).Crash();
        Mount(s_second, []);
        Mount(s_third, []);
        _cluster.StartWithOnly(s_second, s_third);
        Run(10);
        Assert.Equal(ReplicaState.Running, Status(s_second).State);
        return volumes;
    }

    private void Make(string algorithm)
    {
        _cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm), new ClusterOptions { Zones = 1, Nodes = 3, Seed = 3, IsNew = true });
        Start(3, s_first, s_second, s_third);
    }

    private JournalWrite[] CopyOf(ReplicaId id) =>
    [
        .. Enumerable.Range(0, Tables).SelectMany(table => _cluster.Node(id).Store.Read((byte)table)
            .Select(pair => JournalWrite.Put((byte)table, pair.Key, pair.Value))),
    ];

    private void Mount(ReplicaId id, JournalWrite[] volume)
    {
        _cluster.Node(id).Crash();
        _cluster.Node(id).Disk.Wipe();
        _cluster.Node(id).Disk.Store(volume);
    }

    private void Replace(ReplicaId id)
    {
        Mount(id, []);
        _cluster.Joining.Add(id);
        Start(30, id);
        _cluster.Joining.Remove(id);
    }

    private void Start(double seconds, params ReplicaId[] ids)
    {
        Array.ForEach(ids, id => _cluster.Node(id).Start());
        Run(seconds);
    }

    private void Run(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    private ReplicaStatus Status(ReplicaId id) => _cluster.StatusOf(id)!;

    private string Reason(ReplicaId id) => Status(id).Reason;

    private ulong ClusterOf(ReplicaId id) => EpochJournal.Find(_cluster.Node(id).Store)!.Identity!.Id;

    private void Put(string key, string value, ReplicaId at) => Assert.Equal(
        Outcome.Done, _cluster.AddClient([at]).Execute(new Set(key, Encoding.UTF8.GetBytes(value))).Outcome);

    private string? Get(ReplicaId at, string key)
    {
        var reply = _cluster.AddClient([at]).Execute(new Get(key));
        Assert.Equal(Outcome.Done, reply.Outcome);
        return reply.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null;
    }
}
