using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests;

/// <summary>A bulk load fills a link, and delays other commands by about a second. All times are simulated.</summary>
[Trait("Category", "swarm")]
public sealed class BulkLoadTests(ITestOutputHelper output) : IDisposable
{
    /// <summary>A lock of 10 s survives renewals that take this long.</summary>
    private const double MaxSeconds = 4.5;

    private SimulatedCluster _cluster = null!;
    private ReplicaId _leader;

    public static TheoryData<string> Protocols => ["paxos", "raft", "wpaxos"];

    public void Dispose() => _cluster?.Dispose();

    /// <param name="workers">
    /// With 256, the loaders' queue takes 6 s of their timeout of 10 s. In <c>wpaxos</c>, their shares of the link
    /// differ so much that one of them then times out for about a quarter of the network delays between 16 and 24 ms.
    /// </param>
    [Theory]
    [InlineData("paxos", 256)]
    [InlineData("raft", 256)]
    [InlineData("wpaxos", 192)]
    public void Small_writes_do_not_wait_for_a_bulk_load(string protocol, int workers) =>
        AssertLoad(protocol, megabits: 20, workers, bytes: 20_000);

    /// <summary>A busy peer reports late, and the DotNetty transport never does.</summary>
    /// <param name="clients">The first windows of many clients fill the pipeline, as one released client does.</param>
    [Theory]
    [InlineData(3)]
    [InlineData(24)]
    public void A_leader_stays_without_reports_of_saturation(int clients)
    {
        Start("paxos", [1, 1, 1], "");
        var loaders = Enumerable.Range(0, clients).Select(_ => ClientAt(_leader)).ToList();
        var elections = _cluster.Coverage.Elections;
        Limit(megabits: 40);
        var loads = loaders.ConvertAll(client => Writes(client, client.Name, 20_000).StartClosedLoop(768 / clients));
        _cluster.World.Advance(TimeSpan.FromSeconds(2));

        _cluster.Network.Loses = static message => message is Envelope { ReportsSaturation: true };
        _cluster.World.Advance(TimeSpan.FromSeconds(7));

        output.WriteLine($"{loads.Sum(static load => load.Done)} done, {loads.Sum(static load => load.NotDone)} not");
        Assert.All(loads, static load => Assert.Equal(0, load.NotDone));
        Assert.Equal((_leader, elections), (_cluster.Leader, _cluster.Coverage.Elections));
    }

    /// <summary>The download keeps more in flight than the link carries while a proposal may wait.</summary>
    [Fact]
    public void A_snapshot_does_not_starve_the_proposals_that_need_the_same_link()
    {
        Start("paxos", [1, 1, 1], "", settings: "snapshot { every-bytes = 2m, retain-bytes = 1m }");
        var client = ClientAt(_leader);
        var followers = _cluster.Replicas.Remove(_leader).Select(_cluster.Node).ToList();
        followers[0].Crash();
        Writes(client, "bulk", bytes: 1_000_000).StartClosedLoop(workers: 1, commands: 40);
        _cluster.World.Advance(TimeSpan.FromSeconds(12));

        Limit(megabits: 10);
        followers[1].Crash();
        followers[0].Restart();
        _cluster.World.Advance(TimeSpan.FromSeconds(2));
        var writes = Writes(client, "later", bytes: 2_000);
        TimedLoad.RunOpenLoop(_cluster, seconds: 10, perSecond: 1, writes);

        output.WriteLine($"{writes}");
        Assert.Equal(0, writes.NotDone);
        Assert.InRange(writes.Slowest, 0, MaxSeconds);
    }

    /// <summary>Each client may send one value, so only the links limit this queue, as with released clients.</summary>
    [ExtendedTheory]
    [MemberData(nameof(Protocols))]
    public void Many_clients_with_the_largest_values_progress_at_the_speed_of_the_link(string protocol)
    {
        Start(protocol, [1, 1, 1], "grid.fz = 1");
        var clients = Enumerable.Range(0, 50).Select(_ => ClientAt(_leader)).ToList();
        var start = _cluster.World.Now;
        Limit(megabits: 40);
        var loads = clients.ConvertAll(client => new TimedLoad(
            _cluster, client, _ => new Set(client.Name, new byte[1_000_000]) { Timeout = TimeSpan.FromMinutes(1) }));
        loads.ForEach(static load => load.StartClosedLoop(workers: 1, commands: 1));
        _cluster.World.Run(() => loads.All(static load => load.IsIdle), TimeSpan.FromMinutes(1));

        output.WriteLine($"{_cluster.World.Now - start}, {_cluster.Network.Counters.LimitedBytes / 1e6:0.0} MB");
        Assert.Equal(50, loads.Sum(static load => load.Done));
        Assert.InRange((_cluster.World.Now - start).TotalSeconds, 0, 20 / 0.9);
    }

    [Fact]
    public void A_lost_prepare_is_repeated_on_a_saturated_link()
    {
        Start("wpaxos", [1, 1], "grid.fz = 0");
        var (loader, client) = (ClientAt(_leader), _cluster.AddClient([_leader]));
        Limit(megabits: 2);
        var load = new TimedLoad(_cluster, loader, _ => SmallWrite(loader, 0) with { Value = new byte[22_000] });
        _cluster.Network.Loses = static message =>
            message is Envelope envelope && envelope.Messages.Any(static one => one.GetType().Name == "Prepare");
        var write = Writes(client, "new", bytes: 1).StartClosedLoop(workers: 1, commands: 1);
        TimedLoad.RunOpenLoop(_cluster, seconds: 1, perSecond: 10, load);
        Assert.Equal(0, write.Done);

        _cluster.Network.Loses = null;
        TimedLoad.RunOpenLoop(_cluster, seconds: 6, perSecond: 10, load);
        Assert.Equal(1, write.Done);
    }

    [ExtendedTheory]
    [MemberData(nameof(Protocols))]
    public void Small_writes_do_not_wait_for_the_largest_values(string protocol) =>
        AssertLoad(protocol, megabits: 50, workers: 8, bytes: 1_000_000);

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_long_fast_link_is_filled(string protocol)
    {
        Start(protocol, [1, 1, 1], "grid.fz = 1", delayMs: 100);
        var client = ClientAt(_leader);
        var first = Writes(client, "bulk", bytes: 100_000).StartClosedLoop(workers: 70, commands: 140);
        _cluster.World.Advance(TimeSpan.FromSeconds(2.5));
        Assert.Equal(140, first.Done);

        // The window has grown, so 7 MB take one round trip, or two if they need more slots than the pipeline has.
        var second = Writes(client, "bulk", bytes: 100_000).StartClosedLoop(workers: 70, commands: 70);
        _cluster.World.Advance(TimeSpan.FromSeconds(0.45));
        output.WriteLine($"{first}; {second}");
        Assert.Equal(70, second.Done);
    }

    /// <summary>The quorum is in the first zone, so the slow link does not slow the burst.</summary>
    /// <param name="voteMs">The delay of the local vote. A late one makes the owner ask the other zone too.</param>
    [Theory]
    [InlineData("paxos", 1)]
    [InlineData("raft", 1)]
    [InlineData("wpaxos", 1)]
    [InlineData("wpaxos", 360)]
    public void A_burst_in_one_zone_does_not_stop_new_keys(string protocol, int voteMs)
    {
        const int Keys = 300;
        Start(protocol, [2, 1], "grid.fz = 0");
        var loader = ClientAt(_leader);
        Writes(loader, "bulk", bytes: 1).StartClosedLoop(workers: 32, Keys);
        var near = Writes(ClientAt(_leader), "near", bytes: 1);
        var farClient = _cluster.AddClient([_cluster.Replicas[2]], zone: 2);
        farClient.Execute(new Set("first", "1"));
        var far = Writes(farClient, "far", bytes: 1);
        _cluster.World.Advance(TimeSpan.FromSeconds(2));

        _cluster.Network.Link(_cluster.Replicas[1], _leader).Delay =
            DelayDistribution.Constant(TimeSpan.FromMilliseconds(voteMs));
        _cluster.Network.LimitsOwnZone = false;
        Limit(megabits: 20);
        var burst = Writes(loader, "bulk", bytes: 100_000).StartClosedLoop(workers: 16, Keys);
        TimedLoad.RunOpenLoop(_cluster, seconds: 25, perSecond: 2, near, far);
        _cluster.World.Advance(TimeSpan.FromSeconds(1));

        var sent = _cluster.Network.Counters.LimitedBytes;
        output.WriteLine($"burst {burst}; near {near}; far {far}; {sent / 1e6:0.0} MB");
        Assert.Equal(Keys, burst.Done);
        Assert.All([near, far], static load => Assert.InRange(load.Slowest, 0, MaxSeconds));
        Assert.InRange(sent, 0, 1.5 * Keys * 100_000);
        Assert.True(_cluster.HasConverged());
    }

    [Fact]
    public void New_keys_pass_the_data_with_which_another_zone_catches_up()
    {
        Start("wpaxos", [2, 1], "grid.fz = 0");
        var (loader, creator) = (ClientAt(_leader), Writes(ClientAt(_leader), "new", bytes: 1));
        var bulk = new TimedLoad(_cluster, loader, static number => new Set($"bulk/{number % 20}", new byte[50_000]));
        TimedLoad.RunOpenLoop(_cluster, seconds: 1, perSecond: 20, bulk);

        _cluster.Network.LimitsOwnZone = false;
        Limit(megabits: 5);
        TimedLoad.RunOpenLoop(_cluster, seconds: 10, perSecond: 40, bulk, creator);

        output.WriteLine($"{creator}");
        Assert.Equal(0, creator.NotDone);
        Assert.InRange(creator.Median, 0, 1);
    }

    private void AssertLoad(string protocol, int megabits, int workers, int bytes)
    {
        Start(protocol, [1, 1, 1], "grid.fz = 1");
        SimulatedClient[] loaders = [ClientAt(_leader), ClientAt(_leader), ClientAt(_leader)];

        // All callers of an HTTP or etcd port share one client.
        TimedLoad[] small = [SmallWrites(ClientAt(_leader)), SmallWrites(loaders[0])];
        var (elections, start) = (_cluster.Coverage.Elections, _cluster.World.Now);

        // The two links of the leader share the limit.
        Limit(2 * megabits);
        var loads = loaders.Select(client => Writes(client, client.Name, bytes).StartClosedLoop(workers)).ToList();
        TimedLoad.RunOpenLoop(_cluster, seconds: 12, perSecond: 5, small);

        var capacity = megabits * 1e6 / 8 * (_cluster.World.Now - start).TotalSeconds;
        var share = loads.Sum(static load => load.Done) * bytes / capacity;
        output.WriteLine($"{share:0.00} of the link; {string.Join("; ", small.Concat(loads))}");
        Assert.All(small.Concat(loads), static load => Assert.Equal(0, load.NotDone));
        Assert.All(small, static load => Assert.InRange(load.Median, 0, 1.5));
        Assert.All(small, static load => Assert.InRange(load.Slowest, 0, MaxSeconds));
        Assert.True(share >= 0.9);

        // The count includes the first owner of each key.
        Assert.True(protocol == "wpaxos" || elections == _cluster.Coverage.Elections);
    }

    private void Start(string protocol, int[] zones, string gridSettings, int delayMs = 20, string settings = "")
    {
        settings += protocol == "wpaxos" ? $"\n{gridSettings}" : "";
        _cluster = new SimulatedCluster(
            ProtocolList.Find(protocol), new ClusterOptions { ZoneSizes = [.. zones], Settings = settings });
        _cluster.Start();
        foreach (var from in _cluster.Replicas)
        {
            foreach (var to in _cluster.Replicas.Where(to => to.Zone != from.Zone))
            {
                _cluster.Network.Link(from, to).Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(delayMs));
            }
        }

        _cluster.World.Advance(TimeSpan.FromSeconds(3));
        _leader = _cluster.Leader ?? _cluster.Replicas[0];
    }

    private SimulatedClient ClientAt(ReplicaId first)
    {
        var client = _cluster.AddClient(_cluster.Replicas.OrderBy(replica => replica != first), zone: first.Zone);
        for (var key = 0; key < 5; key++)
        {
            client.Execute(SmallWrite(client, key));
        }

        return client;
    }

    private static Set SmallWrite(SimulatedClient client, int number) =>
        new($"small/{client.Name}/{number % 5}", new byte[1]);

    private TimedLoad SmallWrites(SimulatedClient client) =>
        new(_cluster, client, number => SmallWrite(client, number));

    private TimedLoad Writes(SimulatedClient client, string prefix, int bytes) =>
        new(_cluster, client, number => new Set($"{prefix}/{number}", new byte[bytes]));

    private void Limit(int megabits) =>
        _cluster.Network.Options = _cluster.Network.Options with { Bandwidth = megabits * 1_000_000L };
}
