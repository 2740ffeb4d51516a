using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.StoreGates;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;
using StoreClient = Paxi.Actors.Store.StoreClient;

namespace Paxi.Protocols.Tests.Scans;

/// <summary>Scans on protocols without a total order, by the real client code on a simulated cluster.</summary>
[Trait("Category", "medium")]
public sealed class ScanTests
{
    private static readonly KeyRange Jobs = KeyRange.Prefix("jobs/");
    private static readonly ReplicaId Asked = new(1, 1);

    public static TheoryData<string, string> Protocols => new()
    {
        { "wpaxos", "" },
        { "wpaxos", "steal.adaptive = off" },
        { "m2paxos", "" },
        { "kpaxos", "" },
        { "vpaxos", "" },
        { "wankeeper", "" },
        { "paxos_groups", "" },
        { "paxos_groups", "group-size = 3" },
        { "epaxos", "" },
    };

    [Theory]
    [MemberData(nameof(Protocols))]
    [Trait("Category", "swarm")]
    public async Task Pages_have_the_keys_of_all_zones_in_order(string algorithm, string settings)
    {
        using var store = Filled(algorithm, settings);
        var reader = Reader(store);
        string[] expected = [.. Enumerable.Range(0, 12).Where(number => number is not (3 or 4)).Select(Job)];
        foreach (var mode in new[] { ReadMode.Log, ReadMode.Any })
        {
            var scan = new Scan(Jobs) { Mode = mode, Limit = 3 };
            var entries = await reader.Ranges.ScanAsync(scan, default).ToListAsync();
            Assert.Equal(expected.Select(key => (key, $"of {key}")), entries.Select(entry => (entry.Key, entry.Text)));

            var first = await reader.ScanPageAsync(scan with { KeysOnly = true }, default);
            Assert.Equal((3, true, ScanResult.Uncounted), (first.Entries.Count, first.HasMore, first.Count));
            Assert.Equal(StoreResult.NoRevision, first.Revision);
            Assert.All(first.Entries, entry => Assert.True(entry.Value.IsEmpty));
        }

        Assert.Equal(10, await reader.CountAsync(Jobs, default));
        Assert.Equal(12, await reader.CountAsync(KeyRange.All, default));
        Assert.Equal(2, await reader.CountAsync(KeyRange.Between(Job(2), Job(6)), default));
        Assert.Equal(0, await reader.CountAsync(KeyRange.Prefix("z"), default));
        store.AssertSound();
    }

    [Theory]
    [InlineData("wpaxos", "")]
    [InlineData("wpaxos", "steal.adaptive = off")]
    [InlineData("m2paxos", "")]
    [InlineData("vpaxos", "steal.adaptive = off")]
    [InlineData("wankeeper", "")]
    [Trait("Category", "swarm")]
    public async Task Keys_at_rest_keep_their_owners(string algorithm, string settings)
    {
        using var store = Filled(algorithm, settings);
        var (before, reader) = (Owners(), Reader(store));
        for (var round = 0; round < 10; round++)
        {
            var scan = new Scan(Jobs) { Mode = round % 2 == 0 ? ReadMode.Log : ReadMode.Any };
            Assert.Equal(10, (await reader.ScanPageAsync(scan, default)).Count);
        }

        store.Advance(1);
        Assert.Contains(before, owner => owner?.Zone is 2 or 3);
        Assert.Equal(before, Owners());

        ReplicaId?[] Owners() =>
            [.. Enumerable.Range(0, 12).Select(key => store.Cluster.OwnerOf(Asked, new ObjectKey(Job(key)))!.Owner)];
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("wankeeper")]
    [InlineData("paxos_groups")]
    [InlineData("epaxos")]
    public async Task A_replica_that_is_cut_off_scans_locally_and_refuses_a_complete_scan(string algorithm)
    {
        using var store = Filled(algorithm, "");
        var reader = Reader(store);
        Assert.Equal(10, await reader.CountAsync(Jobs, default));
        foreach (var peer in store.Cluster.Replicas.Remove(Asked))
        {
            store.Cluster.Node(peer).Crash();
        }

        Assert.Equal(10, (await reader.ScanPageAsync(new Scan(Jobs) { Mode = ReadMode.Any }, default)).Count);
        var refused = await Assert.ThrowsAsync<PaxiFailedException>(() => reader.CountAsync(Jobs, default));
        Assert.Contains("needs a phase-1 quorum, and there is no answer from 1.2, 1.3, 2.1", refused.Message);
    }

    [Fact]
    public async Task A_complete_scan_has_a_write_that_has_just_ended_in_another_zone()
    {
        using var store = Filled("wpaxos", "");
        var (writer, reader) = (ClientIn(store, 3), Reader(store));
        for (var round = 0; round < 5; round++)
        {
            Set(writer, Job(2), $"round {round}");
            Assert.Equal($"round {round}", (await reader.ScanPageAsync(new Scan(Jobs), default)).Entries[2].Text);
        }
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    public async Task Entries_have_the_revisions_of_their_keys(string algorithm)
    {
        using var store = Filled(algorithm, "store.revisions = off");
        store.RestartWithRevisions();
        var reader = Reader(store);
        store.Do<PutResult>(new Put(Job(1), "once"u8.ToArray()));
        var written = store.Do<PutResult>(new Put(Job(1), "twice"u8.ToArray())).Revision;
        foreach (var mode in new[] { ReadMode.Log, ReadMode.Log, ReadMode.Any })
        {
            var entries = (await reader.ScanPageAsync(new Scan(Jobs) { Mode = mode }, default)).Entries;
            Assert.Equal(StoreResult.NoRevision, entries[0].ModRevision);
            Assert.Equal((written, 3), (entries[1].ModRevision, entries[1].Version));
            store.Advance(2);
        }
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    [Trait("Category", "swarm")]
    public async Task A_key_that_is_read_by_itself_has_the_same_entry(string algorithm, string settings)
    {
        var hasKeyLogs = ProtocolList.Find(algorithm).Promises.HasKeyLogs;
        using var store = Filled(algorithm, hasKeyLogs ? $"store.revisions = off\n{settings}" : settings);
        var (reader, unsettled) = (Reader(store), ReaderOfUnsettledKeys(ClientIn(store, Asked.Zone)));
        await CompareAsync();
        if (hasKeyLogs)
        {
            store.RestartWithRevisions();
            store.Do<PutResult>(new Put(Job(1), "counted"u8.ToArray()));
            store.Advance(2);
            Assert.Equal(2, (await unsettled.ScanPageAsync(new Scan(Jobs), default)).Entries[1].ModRevision);
            await CompareAsync();
        }

        async Task CompareAsync()
        {
            foreach (var scan in new Scan[] { new(Jobs), new(Jobs) { KeysOnly = true, Mode = ReadMode.Any } })
            {
                Assert.Equal(await EntriesAsync(reader, scan), await EntriesAsync(unsettled, scan));
            }
        }

        static async Task<(string, string, long, long)[]> EntriesAsync(StoreClient client, Scan scan) =>
        [
            .. (await client.ScanPageAsync(scan, default)).Entries
                .Select(static entry => (entry.Key, entry.Text, entry.ModRevision, entry.Version)),
        ];
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    [InlineData("epaxos")]
    public async Task Large_values_make_short_pages(string algorithm)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Zones = 2, Nodes = 1 });
        var writer = ClientIn(store, 2);
        for (var key = 0; key < 5; key++)
        {
            Set(writer, Job(key), new string('v', KeyValueStore.MaxValueBytes));
        }

        var reader = Reader(store);
        Assert.True((await reader.ScanPageAsync(new Scan(Jobs), default)).HasMore);
        var entries = await reader.Ranges.ScanAsync(new Scan(Jobs), default).ToListAsync();
        Assert.Equal(Enumerable.Repeat(KeyValueStore.MaxValueBytes, 5), entries.Select(entry => entry.Value.Length));
    }

    [Fact]
    public async Task What_needs_a_total_order_is_refused()
    {
        using var store = new StoreCluster("wpaxos");
        var (scan, reader) = (new Scan(Jobs), Reader(store));
        Scan[] scans =
        [
            scan with { Revision = 1 }, scan with { SortBy = EntryField.ModRevision },
            scan with { MinModRevision = 2 }, scan with { MaxCreateRevision = 2, CountOnly = true },
        ];
        foreach (var refused in scans)
        {
            var fault = await Assert.ThrowsAsync<StoreRefusedException>(() => reader.ScanPageAsync(refused, default));
            Assert.Equal(StoreFault.NoOrder, fault.Fault);
            Assert.Contains("a scan cannot", fault.Message);
        }

        // Clients of 0.2.0 detect the protocol this way.
        store.Refused(scan, StoreFault.NoOrder);
        Assert.Contains("no command", store.Client.Execute(new ScanKeys(Jobs) { Limit = 0 }).Error);
    }

    [Theory]
    [InlineData(ReadMode.Log)]
    [InlineData(ReadMode.Any)]
    public async Task Descending_pages_begin_with_the_last_key(ReadMode mode)
    {
        using var store = Filled("wpaxos", "");
        var scan = new Scan(Jobs) { Descending = true, Limit = 3, Mode = mode };

        var first = store.Do<KeyPage>(new ScanKeys(KeyRange.All) { Descending = true, Limit = 2, Mode = mode });
        var entries = await Reader(store).Ranges.ScanAsync(scan, default).ToListAsync();

        Assert.Equal(["jobs0", Job(11)], first.Keys.Select(static key => key.Key));
        var expected = Enumerable.Range(0, 12).Reverse().Where(number => number is not (3 or 4)).Select(Job);
        Assert.Equal(expected.Select(key => (key, $"of {key}")), entries.Select(entry => (entry.Key, entry.Text)));
    }

    [Fact]
    public async Task A_listed_key_that_turns_out_to_be_absent_does_not_shorten_a_page()
    {
        using var store = Filled("wpaxos", "");
        var client = ClientIn(store, Asked.Zone);
        var reader = new StoreClient((command, _) => Task.FromResult(DeleteLastJob(command)), TimeProvider.System);

        var page = await reader.ScanPageAsync(new Scan(Jobs) { Descending = true, Limit = 2 }, default);

        Assert.Equal([Job(10), Job(9)], page.Entries.Select(static entry => entry.Key));

        Reply DeleteLastJob(Command command)
        {
            var reply = client.Execute(command);
            if (reply.Store is not KeyPage { Keys: [var last, var other] } listed)
            {
                return reply;
            }

            client.Execute(new Delete(last.Key));
            return reply with { Store = listed with { Keys = [last with { Entry = null }, other] } };
        }
    }

    [Theory]
    [InlineData("m2paxos")]
    [InlineData("vpaxos")]
    public void Only_wpaxos_has_descending_scans_without_a_total_order(string algorithm)
    {
        using var store = new StoreCluster(algorithm);

        var line = store.Refused(new ScanKeys(Jobs) { Descending = true }, StoreFault.NoOrder);

        Assert.Contains("except in wpaxos", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(ReadMode.Leader, ReadMode.Leader)]
    [InlineData(ReadMode.Any, ReadMode.Log)]
    public async Task An_entry_is_read_in_the_default_mode_unless_that_is_stale(ReadMode byDefault, ReadMode expected)
    {
        using var store = new StoreCluster("wpaxos");
        var modes = new List<ReadMode>();
        var reader = new StoreClient(
            (command, _) =>
            {
                modes.Add(command.ModeOr(byDefault));
                return Task.FromResult(store.Client.Execute(command));
            },
            TimeProvider.System);

        Assert.Null(await reader.GetEntryAsync("absent", default));

        Assert.Equal([expected], modes);
    }

    [Fact]
    public void Small_pages_share_a_round_trip()
    {
        const double RoundTrip = 100;
        var delays = DelayDistribution.Zones(new double[,] { { 0.5, RoundTrip }, { RoundTrip, 0.5 } });
        using var store = new StoreCluster(
            "wpaxos", new ClusterOptions { Zones = 2, Nodes = 1, Network = new NetworkOptions { Delay = delays } });
        var (client, answered) = (ClientIn(store, 1), 0);
        Set(client, Job(1), "v");
        store.Advance(2);
        var began = store.Now;
        Assert.Equal(Outcome.Done, client.Execute(new ScanKeys(Jobs)).Outcome);
        var timeOfOne = store.Now - began;

        for (var page = 0; page < 300; page++)
        {
            client.Send(new ScanKeys(Jobs), reply => answered += reply.Store is KeyPage { Keys: [_] } ? 1 : 0);
        }

        store.Advance(1.5 * timeOfOne);
        Assert.Equal(300, answered);
    }

    [Fact]
    public async Task A_protocol_without_transactions_refuses_scans()
    {
        using var store = new StoreCluster("abd");
        var fault = await Assert.ThrowsAsync<StoreRefusedException>(() => Reader(store).CountAsync(Jobs, default));
        Assert.Equal(StoreFault.NoOrder, fault.Fault);
    }

    [Fact]
    public void More_pages_than_run_at_a_time_wait_for_their_turn()
    {
        using var store = Filled("wpaxos", "");
        var (client, counts) = (ClientIn(store, 1), new List<int?>());
        for (var page = 0; page < 1000; page++)
        {
            var scan = new ScanKeys(Jobs) { Mode = page % 2 == 0 ? ReadMode.Log : ReadMode.Any };
            client.Send(scan, reply => counts.Add((reply.Store as KeyPage)?.Keys.Count));
        }

        store.Advance(1);
        Assert.Equal(Enumerable.Repeat<int?>(10, 1000), counts);
    }

    [Theory]
    [InlineData("wpaxos", 4)]
    [ExtendedData("m2paxos", 1)]
    [ExtendedData("kpaxos", 1)]
    [InlineData("vpaxos", 2)]
    [ExtendedData("wankeeper", 2)]
    [InlineData("paxos_groups", 1)]
    [InlineData("epaxos", 1)]
    [Trait("Category", "swarm")]
    public void Scans_survive_the_swarm(string algorithm, ulong seeds)
    {
        var options = new RunOptions { Workload = WorkloadKind.Scans, Zones = 3, Operations = 200, Clients = 6 };
        foreach (var seed in ExtendedRun.Seeds(1, seeds))
        {
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), options with { Seed = seed });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            Assert.InRange(report.Coverage["complete pages"], 1, long.MaxValue);
        }
    }

    /// <summary>With this seed, a client is 178 ms from its first replica, and 1.5 ms from another.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void A_client_that_is_far_from_its_first_replica_raises_no_false_alarm()
    {
        var options = new RunOptions { Workload = WorkloadKind.Scans, Zones = 3, Nodes = 1, Seed = 14400030 };
        var report = SimulationRun.Run(ProtocolList.Find("wpaxos"), options);
        Assert.True(report.Passed, report.Violation?.ToString() ?? report.Undecided);
    }

    /// <summary>Gets pages that only name their keys, as if each key were being written.</summary>
    internal static StoreClient ReaderOfUnsettledKeys(SimulatedClient client)
    {
        return new((command, _) => Task.FromResult(Unsettled(client.Execute(command))), TimeProvider.System);

        static Reply Unsettled(Reply reply) => reply.Store is KeyPage page
            ? reply with { Store = page with { Keys = [.. page.Keys.Select(static key => key with { Entry = null })] } }
            : reply;
    }

    private static string Job(int number) => FormattableString.Invariant($"jobs/{number:00}");

    /// <summary>Each zone has written a third of twelve jobs, and two of them are deleted.</summary>
    private static StoreCluster Filled(string algorithm, string settings)
    {
        var store = new StoreCluster(algorithm, new ClusterOptions { Zones = 3, Nodes = 3, Settings = settings });
        SimulatedClient[] writers = [ClientIn(store, 1), ClientIn(store, 2), ClientIn(store, 3)];
        for (var write = 0; write < 12 * 4; write++)
        {
            // Several times in a row, so that wankeeper grants the token.
            Set(writers[write / 4 % 3], Job(write / 4), $"of {Job(write / 4)}");
        }

        Set(writers[0], "jobs", "before the prefix");
        Set(writers[1], "jobs0", "behind the prefix");
        Assert.Equal(Outcome.Done, writers[0].Execute(new Delete(Job(3))).Outcome);
        Assert.Equal(Outcome.Done, writers[1].Execute(new Delete(Job(4))).Outcome);
        store.Advance(2);
        return store;
    }

    private static void Set(SimulatedClient client, string key, string value) =>
        Assert.Equal(Outcome.Done, client.Execute(new Set(key, Encoding.UTF8.GetBytes(value))).Outcome);

    private static SimulatedClient ClientIn(StoreCluster store, int zone) =>
        store.Cluster.AddClient([new ReplicaId((ushort)zone, 1)], zone: zone);

    private static StoreClient Reader(StoreCluster store)
    {
        var client = ClientIn(store, Asked.Zone);
        return new StoreClient((command, _) => Task.FromResult(client.Execute(command)), TimeProvider.System);
    }
}
