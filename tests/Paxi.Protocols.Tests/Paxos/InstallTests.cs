using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>
/// A replica downloads a snapshot, which takes eight seconds to get to its slow disk; it executes nothing new
/// meanwhile. Its vote is needed, for the leader has died, but somebody else must lead.
/// </summary>
[Trait("Category", "medium")]
public sealed class InstallTests : IDisposable
{
    private SimulatedCluster _cluster = null!;
    private SimulatedClient _client = null!;
    private ReplicaId _dead;
    private ReplicaId _installing;
    private ReplicaId _other;

    public void Dispose()
    {
        _cluster.ThrowIfFailed();
        _cluster.Dispose();
    }

    [Theory]
    [InlineData("paxos", "")]
    [InlineData("paxos", "ephemeral-leader = on")]
    [InlineData("paxos_groups", "groups = 1")]
    public void Whoever_installs_a_snapshot_votes_and_another_leads(string algorithm, string settings)
    {
        Start(algorithm, settings);
        var leaders = new HashSet<ReplicaId?>();
        _cluster.Elected += () => leaders.Add(_cluster.Leader);
        _cluster.Node(_dead).Crash();

        // It would stand last of all, if the others did.
        _cluster.Node(_other).Crash();
        Advance(500);
        _cluster.Node(_other).Start();
        var begun = _cluster.World.Now;
        Put("after", "1");
        Assert.InRange(_cluster.World.Now - begun, TimeSpan.Zero, TimeSpan.FromSeconds(3));
        for (var number = 0; number < 50; number++)
        {
            Put("after", $"{number}");
        }

        Assert.Equal([_other], leaders);
    }

    /// <summary>What a quorum read has seen, no later leader read may miss.</summary>
    [Fact]
    public void Reads_in_the_order_of_real_time_see_the_newest()
    {
        Start("paxos");
        _cluster.Node(_dead).Crash();
        _cluster.Node(_other).Crash();
        Advance(500);
        _cluster.Node(_other).Start();
        _client.Send(new Set("x", "new"u8.ToArray()), static _ => { });
        Advance(3_000);
        Assert.Equal("new", Get(ReadMode.Quorum, _other));
        Assert.Equal("new", Get(ReadMode.Leader, _installing));
    }

    /// <summary>What it has, it keeps, also while nobody is there to go on with.</summary>
    [Fact]
    public void A_download_goes_on_where_it_was()
    {
        Start("paxos");
        _cluster.Node(_dead).Crash();
        _cluster.Node(_other).Crash();
        Advance(500);
        var before = Taken();
        Advance(1_000);
        _cluster.Node(_other).Start();
        _cluster.Node(_dead).Start();
        for (var waits = 0; waits < 200 && Status(_installing, "snapshot") == "0"; waits++)
        {
            Assert.True(Taken() >= before);
            Advance(100);
        }

        Put("after", "1");
        _cluster.World.Run(_cluster.HasConverged, TimeSpan.FromSeconds(5));
        Assert.True(_cluster.HasConverged());
    }

    /// <summary>Until a replica that was cut off begins to download what it missed.</summary>
    private void Start(string algorithm, string settings = "")
    {
        const string Snapshots = "snapshot.every-slots = 20, snapshot.retain-slots = 0, snapshot.chunk-bytes = 128";
        var options = new ClusterOptions { Nodes = 3, Settings = $"{Snapshots}, {settings}" };
        _cluster = new SimulatedCluster(ProtocolList.Find(algorithm)!, options);
        _cluster.Start();
        Advance(1_000);
        _client = _cluster.AddClient();
        Put("x", "old");
        _dead = _cluster.Leader!.Value;
        (_installing, _other) = (_cluster.Replicas.First(id => id != _dead), _cluster.Replicas.Last(id => id != _dead));
        _cluster.Network.Partition([_cluster.Node(_installing).Name]);
        for (var key = 0; key < 200; key++)
        {
            Put($"k{key}", new string('v', 200));
        }

        // Until the leader's snapshot has everything, and nobody has cut off more than that.
        do
        {
            Put("fill", "v");
            Advance(300);
        }
        while (_cluster.Node(_dead).Disk.Count(LogJournal.LogTable) > 0);

        var disk = _cluster.Node(_installing).Disk;
        disk.Options = disk.Options with { WriteDelay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(100)) };
        _cluster.Network.Heal();
        for (var waits = 0; waits < 200 && Taken() == 0; waits++)
        {
            Advance(20);
        }

        Assert.True(Taken() > 0, $"no snapshot is downloaded: {Status(_installing, "catch_up")}");
    }

    private void Advance(double milliseconds) => _cluster.World.Advance(TimeSpan.FromMilliseconds(milliseconds));

    private void Put(string key, string value) =>
        Assert.Equal(Outcome.Done, _client.Execute(new Set(key, Encoding.UTF8.GetBytes(value))).Outcome);

    private string Get(ReadMode mode, ReplicaId at) =>
        Encoding.UTF8.GetString(_cluster.AddClient([at]).Execute(new Get("x") { Mode = mode }).Value!.Value.Span);

    /// <summary>Parts of the snapshot that are here.</summary>
    private int Taken() => _cluster.Node(_installing).Disk.Count(SnapshotJournal.SnapshotTable);

    private string? Status(ReplicaId id, string name) => _cluster.StatusOf(id)!.Find(PaxosRoles.Learner, name);
}
