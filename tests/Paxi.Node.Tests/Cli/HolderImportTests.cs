using System.Reflection;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Export;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Held locks and the leaders of elections in restores and imports, also into another protocol.</summary>
[Trait("Category", "medium")]
public sealed class HolderImportTests : CommandLineSpec
{
    private const string LockLease = "10cc00000000000";
    private const string EtcdLease = "694d00000000000";

    private static readonly LockOptions s_long = new() { TimeToLive = TimeSpan.FromMinutes(10) };

    [Theory]
    [InlineData("paxos", "restore", LockLease)]
    [InlineData("paxos", "import", EtcdLease)]
    [InlineData("m2paxos", "restore --overwrite", EtcdLease)]
    [InlineData("m2paxos", "import", LockLease)]
    public async Task The_key_that_was_created_first_leads(string algorithm, string verb, string lease)
    {
        await using var replica = await StartAsync(algorithm);
        var file = FileWith(
            9, Queued($"{lease}1", "second", created: 5), Queued($"{lease}2", "leader", created: 4),
            Queued($"{lease}3", "third", created: 6));

        var ran = await RunAsync($"{verb} {file}");

        Assert.Matches(lease == LockLease ? " 1( key)?; skipped 2 of locks\n" : " 3( keys)?\n", ran.Out);
        await AssertLeadsAsync("leader");
        Assert.Equal(lease == EtcdLease, await replica.Client.GetStringAsync($"job/{lease}3") is not null);
    }

    [Theory]
    [InlineData("paxos", LockLease)]
    [InlineData("paxos", EtcdLease)]
    [InlineData("m2paxos", LockLease)]
    public async Task A_file_without_the_order_keeps_the_election_held_and_names_no_candidate(
        string algorithm, string lease)
    {
        await using var replica = await StartAsync(algorithm);
        var file = FileWith(9, Queued($"{lease}1", "ann", seconds: 300), Queued($"{lease}2", "bob"));

        var ran = await RunAsync("import", file);

        Assert.Contains("does not show the leader of the election job", ran.Error, StringComparison.Ordinal);
        await AssertLeadsAsync("");
        Assert.Equal(TimeSpan.FromMinutes(10), await TimeToLiveAsync(hasTotalOrder: algorithm == "paxos"));
    }

    [Theory]
    [InlineData("import")]
    [InlineData("restore --overwrite")]
    public async Task A_leader_stays_in_moves_between_both_layouts(string verb)
    {
        var file = FileWith(0, Record("job", holder: 1));
        await using (await StartAsync("paxos"))
        {
            Assert.Matches("^[a-z]+ 1( key)?\n", (await RunAsync($"{verb} {file}")).Out);
            Assert.Equal(0, (await RunAsync($"{verb} {file}")).Status);
            await AssertLeadsAsync("ann");
            Assert.Equal(TimeSpan.FromMinutes(10), await TimeToLiveAsync(hasTotalOrder: true));
            Assert.Equal(0, (await RunAsync("export", PathOf("moved"))).Status);
        }

        await using var last = await StartAsync("m2paxos");
        Assert.Matches(" 1( key)?; skipped 1 of locks\n", (await RunAsync($"{verb} {PathOf("moved")}")).Out);

        await AssertLeadsAsync("ann");
        Assert.Equal(TimeSpan.FromMinutes(10), await TimeToLiveAsync(hasTotalOrder: false));
    }

    [Fact]
    public async Task A_release_in_this_cluster_does_not_free_the_lock_of_another_protocol()
    {
        await using var replica = await StartAsync("m2paxos");
        await (await replica.Client.AcquireLockAsync("job")).DisposeAsync();

        await RunAsync("import", FileWith(9, Queued($"{LockLease}1", "ann")), "--keep-revisions");

        await AssertLeadsAsync("ann");
    }

    [Theory]
    [InlineData("akka/leases/job", 1, "ann")]
    [InlineData("own/job", 0x10cc000000000001, "ann")]
    [InlineData("own/shop-shard-cart-7", 1, "shop@west:4401")]
    public async Task An_Akka_lease_keeps_its_owner_in_both_layouts(string name, long holder, string owner)
    {
        await using (var ordered = await StartAsync("paxos"))
        {
            await RunAsync("restore", FileWith(0, Record(name, holder, owner)));
            Assert.Equal(owner, await ordered.Client.GetStringAsync(name));
            Assert.NotEqual(0, (await ordered.Client.GetEntryAsync(name))!.Lease);
        }

        await using var replica = await StartAsync("m2paxos");
        await RunAsync("import", FileWith(9, $$"""{"key":"{{name}}","value":"{{owner}}","lease":"{{LockLease}}1"}"""));

        await AssertLeadsAsync(owner, name);
    }

    [Fact]
    public async Task Data_whose_lease_only_looks_like_that_of_a_lock_is_kept()
    {
        await using var replica = await StartAsync("m2paxos");
        var file = FileWith(
            9, $$"""{"key":"s/4000000000000001","value":"v","lease":"{{LockLease}}1","ttl":600}""",
            """{"key":"s/4000000000000002","value":"v","lease":"7","ttl":600}""");

        await RunAsync("import", file);

        Assert.Equal("v", await replica.Client.GetStringAsync("s/4000000000000001"));
    }

    [Theory]
    [InlineData("import")]
    [InlineData("restore --overwrite")]
    public async Task A_key_that_would_replace_the_holder_is_refused_before_any_write(string verb)
    {
        await using var replica = await StartAsync("paxos");
        var ran = await RunAsync($"{verb} {FileBeside("job/config")}");

        Assert.Matches("^1 .*the key job/config would take the place of the holder", $"{ran.Status} {ran.Error}");
        Assert.Null(await replica.Client.GetStringAsync("job/config"));
        Assert.Equal(0, (await RunAsync($"{verb} {FileBeside("job/config/deeper")}")).Status);
        await AssertLeadsAsync("ann");

        string FileBeside(string key) => FileWith(0, $$"""{"key":"{{key}}","value":"v"}""", Record("job", holder: 1));
    }

    [Theory]
    [InlineData(EtcdLease, true)]
    [InlineData(LockLease, false)]
    public async Task A_lock_that_may_be_data_is_reported(string lease, bool warns)
    {
        await using var replica = await StartAsync("m2paxos");
        var ran = await RunAsync("import", FileWith(9, Queued($"{lease}1", "ann")));

        Assert.Equal((0, warns), (ran.Status, ran.Error.Contains("may hold a lock", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_lock_that_does_not_fit_into_a_record_is_refused_before_any_write()
    {
        await using var replica = await StartAsync("m2paxos");
        var value = new string('v', EntryLimits.Base.ValueBytes);

        var ran = await RunAsync("import", FileWith(9, """{"key":"a","value":"v"}""", Queued($"{LockLease}1", value)));

        Assert.Matches("^1 .*the lock job is too long", $"{ran.Status} {ran.Error}");
        Assert.Null(await replica.Client.GetStringAsync("a"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_backup_has_the_order_of_the_candidates(bool isCompacted)
    {
        await using var replica = await StartAsync("paxos");
        var client = replica.Client;
        await using var leader = await client.ElectAsync("job", "leader", s_long);
        using var withdrawn = new CancellationTokenSource();
        var standby = client.ElectAsync("job", "standby", s_long, withdrawn.Token);
        await new Polling(TimeSpan.FromMinutes(1)).UntilAsync(async () =>
            (await client.SendAsync(new Scan(KeyRange.Prefix("job/")))).Store is ScanResult { Entries.Count: 2 });
        Cluster.Store = DispatchProxy.Create<IPaxiClient, InterferenceTests.Interceptor>();
        var interceptor = (InterferenceTests.Interceptor)Cluster.Store;
        interceptor.Inner = client;
        interceptor.Answer = command =>
            isCompacted && command is Scan { KeysOnly: true, Revision: > 0 } scan ? CompactBeforeAsync(scan) : null;

        Assert.Equal(0, (await RunAsync("backup", PathOf("saved"))).Status);

        await withdrawn.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => standby);
        using var file = File.OpenRead(PathOf("saved"));
        var queue = new ExportReader(file).Entries().OrderBy(static entry => entry.CreateRevision).ToList();
        Assert.Equal(["leader", "standby"], queue.Select(static entry => Encoding.UTF8.GetString(entry.Value)));
        Assert.Equal(leader.Fence, queue[0].CreateRevision);

        async Task<Reply> CompactBeforeAsync(Scan scan)
        {
            await client.SendAsync(new Compact((await client.PutAsync(new Put("later", "v"))).Revision));
            return await client.SendAsync(scan);
        }
    }

    private static string Queued(string lease, string value, int seconds = 600, int created = 0) =>
        $$"""{"key":"job/{{lease}}","value":"{{value}}","lease":"{{lease}}","ttl":{{seconds}}"""
        + (created == 0 ? "}" : $$""","create_revision":{{created}}}""");

    private static string Record(string name, long holder, string value = "ann")
    {
        var record = new LockRecord(9, IsHeld: true, holder, 1, s_long.TimeToLive, 0, 1, Encoding.UTF8.GetBytes(value));
        return $$"""{"key":"{{name}}/.lock/state","value":"{{Encoding.UTF8.GetString(record.ToBytes())}}"}""";
    }

    private async Task AssertLeadsAsync(string value, string name = "job")
    {
        Assert.Null(await Cluster.Store!.TryAcquireLockAsync(name));
        Assert.Equal(value, Encoding.UTF8.GetString((await Cluster.Store!.LeaderAsync(name))!.Value.Span));
    }

    private async Task<TimeSpan> TimeToLiveAsync(bool hasTotalOrder)
    {
        var client = Cluster.Store!;
        return hasTotalOrder
            ? ((LeaseResult)(await client.SendAsync(new GetLease((await client.LeaderAsync("job"))!.Lease))).Store!)
                .TimeToLive
            : LockRecord.Parse((await client.GetEntryAsync("job/.lock/state"))!.Value)!.TimeToLive;
    }

    private string FileWith(long revision, params string[] lines) => Write("keys.jsonl", $$"""
        {"paxi_export":1,"revision":{{revision}}}
        {{string.Join('\n', lines)}}
        {"end":true,"count":{{lines.Length}}}
        """);

    private async Task<InMemoryReplica> StartAsync(string algorithm)
    {
        var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm));
        Cluster.Store = replica.Client;
        Cluster.Algorithm = algorithm;
        return replica;
    }
}
