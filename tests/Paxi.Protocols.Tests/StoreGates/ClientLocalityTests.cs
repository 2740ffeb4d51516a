using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>A client in zone 2 of three regions, with all addresses and default settings, keeps writing.</summary>
[Trait("Category", "swarm")]
public sealed class ClientLocalityTests(ITestOutputHelper output) : IDisposable
{
    private readonly List<(double At, double Milliseconds, int Zone)> _writes = [];
    private StoreCluster _store = null!;
    private SimulatedClient _client = null!;

    private SimulatedCluster Cluster => _store.Cluster;

    private IEnumerable<ReplicaId> Home => Cluster.Replicas.Where(static replica => replica.Zone == 2);

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData("wpaxos", "")]
    [InlineData("wpaxos", "grid.fz = 1")]
    [ExtendedData("m2paxos", "")]
    [ExtendedData("kpaxos", "")]
    [ExtendedData("vpaxos", "")]
    [ExtendedData("wankeeper", "")]
    public void Latency_is_back_within_ten_seconds_of_a_restart_or_an_outage(string algorithm, string settings)
    {
        Start(algorithm, settings);
        Write();
        _store.Advance(10);
        var usual = _writes[^10..].Max(static write => write.Milliseconds);
        foreach (var replica in Home)
        {
            Cluster.StopOrderly(replica);
            _store.Advance(2);
            Cluster.Start();
            _store.Advance(2);
        }

        Assert.All(_writes, static write => Assert.Equal(2, write.Zone));
        AssertRecovers("a rolling restart", usual);

        CrashHome();
        _store.Advance(8);
        Cluster.Start();
        AssertRecovers("an outage", usual);
    }

    [Fact]
    public void A_client_that_starts_during_an_outage_loses_no_time_and_its_watch_and_reads_return_too()
    {
        Start("wpaxos", "grid.fz = 1");
        _store.Do<PutResult>(new Put("enables revisions", default));
        _store.Advance(1);
        CrashHome();
        var (cursor, watchedAt) = (new KeyCursor(KeyRange.Of("key"), 0), 0);
        Write();
        Watch();
        _store.Advance(5);
        Assert.NotEqual(2, _client.Execute(new Get("other") { Mode = ReadMode.Any }).Leader.Zone);
        _writes.Clear();
        _store.Advance(10);
        Assert.All(_writes, static write => Assert.InRange(write.Milliseconds, 50, 250));
        Assert.True(watchedAt is 1 or 3);

        Cluster.Start();
        AssertRecovers("an outage", usual: 25);
        Assert.Equal(2, watchedAt);
        Assert.Equal(2, _client.Execute(new Get("other") { Mode = ReadMode.Any }).Leader.Zone);

        void Watch()
        {
            var command = cursor.Next(channel: 1);
            _client.SendOutsideHistory(command, reply =>
            {
                if (reply.Outcome == Outcome.Done || cursor.Survives(command, reply))
                {
                    watchedAt = cursor.Take(reply) is { Changes: [_, ..] } ? reply.Leader.Zone : watchedAt;
                }

                Cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(5), Watch);
            });
        }
    }

    [Fact]
    public void A_client_stays_away_from_a_zone_that_answers_but_cannot_commit()
    {
        Start("wpaxos", "grid.fz = 1");
        Write();
        _store.Advance(2);
        string[] home = [.. Home.Select(static replica => replica.ToString())];
        string[] others = [.. Cluster.Replicas.Select(static replica => replica.ToString()).Except(home)];
        Cluster.Network.CutOneWay(home, others);
        Cluster.Network.CutOneWay(others, home);
        _store.Advance(8);
        _writes.Clear();
        _store.Advance(20);
        Assert.All(_writes, static write => Assert.True(write.Zone is 1 or 3));
        Assert.InRange(_writes.Count(static write => write.Milliseconds > 250), 1, 5);
        Assert.InRange(_writes.Max(static write => write.Milliseconds), 0, 900);

        Cluster.Network.Heal();
        AssertRecovers("a partition", usual: 25);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("chain")]
    public void A_client_follows_a_leader_into_another_zone(string algorithm)
    {
        Start(algorithm, "");
        Write();
        _store.Advance(5);
        Assert.Equal(1, _writes[^1].Zone);

        // It no longer needs the replica that it asked first.
        _writes.Clear();
        Cluster.Network.CutOneWay([_client.Name], [.. Home.Select(static replica => replica.ToString())]);
        _store.Advance(5);
        Assert.All(_writes, static write => Assert.InRange(write.Milliseconds, 50, 450));
    }

    private void Start(string algorithm, string settings)
    {
        _store = new StoreCluster(algorithm, new ClusterOptions
        {
            Zones = 3,
            Settings = settings,
            Network = new NetworkOptions
            {
                Delay = DelayDistribution.Zones(new[,] { { 0.5, 26, 31 }, { 26, 0.5, 5.5 }, { 31, 5.5, 0.5 } }),
            },
            Disk = new DiskOptions { WriteDelay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(0.1)) },
        });
        _client = Cluster.AddClient(Cluster.Replicas.OrderBy(static replica => replica.Zone != 2), zone: 2);
    }

    private void CrashHome()
    {
        foreach (var replica in Home)
        {
            Cluster.Node(replica).Crash();
        }
    }

    private void Write()
    {
        var began = _store.Now;
        _client.SendOutsideHistory(new Set("key", BitConverter.GetBytes(began)), reply =>
        {
            _writes.Add((_store.Now, (_store.Now - began) * 1000, reply.Leader.Zone));
            Cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(100), Write);
        });
    }

    /// <param name="usual">The latency without faults, in milliseconds. A peer in the zone may own the key.</param>
    private void AssertRecovers(string what, double usual)
    {
        var healthyAt = _store.Now;
        _store.Advance(13);
        var slow = _writes.LastOrDefault(write => write.Zone != 2 || write.Milliseconds > usual + 2);
        var seconds = Math.Max(0, slow.At - healthyAt);
        output.WriteLine($"after {what}, writes took {usual:0.0} ms again within {seconds:0.0} s");
        Assert.InRange(seconds, 0, 10);
        Assert.InRange(_writes[^1].At, _store.Now - 1, _store.Now);
        Cluster.ThrowIfFailed();
    }
}
