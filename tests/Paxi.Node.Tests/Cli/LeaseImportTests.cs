using System.Reflection;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Export;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Keys with a lease in exports, imports and restores.</summary>
[Trait("Category", "medium")]
public sealed class LeaseImportTests : CommandLineSpec
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData("import")]
    [InlineData("restore")]
    public async Task Keys_share_their_lease_again(string verb)
    {
        await using var replica = await StartAsync("paxos");
        var file = FileWith(7, Line("a", "1f", 3600), Line("b", "1f", 3600));

        Assert.Equal(0, (await RunAsync(verb, file)).Status);

        var lease = (LeaseResult)(await replica.Client.SendAsync(new GetLease(0x1f) { WantsKeys = true })).Store!;
        Assert.Equal(s_hour, lease.TimeToLive);
        Assert.Equal(["a", "b"], lease.Keys);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("m2paxos")]
    public async Task A_key_with_another_lease_stays_with_its_holder(string algorithm)
    {
        await using var replica = await StartAsync(algorithm);
        await replica.Client.PutAsync(new Put("leader", "successor") { TimeToLive = s_hour });
        await replica.Client.PutAsync(new Put("plain", "later"));
        var file = FileWith(0, Line("leader", "1f", 3600), Line("plain", "2f", 3600));

        Assert.Equal("imported 1; skipped 1 with another lease in the cluster\n", (await RunAsync("import", file)).Out);
        Assert.Equal("imported 1; skipped 1 with another lease in the cluster\n", (await RunAsync("import", file)).Out);

        Assert.Equal("successor", await replica.Client.GetStringAsync("leader"));
        Assert.Equal("saved", await replica.Client.GetStringAsync("plain"));
    }

    [Fact]
    public async Task The_former_holder_of_a_lock_cannot_renew_it()
    {
        await using var replica = await StartAsync("paxos");

        Assert.Equal(0, (await RunAsync("restore", FileWith(7, Line("job/1f", "1f", 3600)))).Status);

        Assert.DoesNotContain((await replica.Client.GetEntryAsync("job/1f"))!.Lease, (long[])[0, 0x1f]);
    }

    [Fact]
    public async Task An_import_into_a_used_cluster_does_not_take_a_released_lock_again()
    {
        await using var replica = await StartAsync("paxos");
        await replica.Client.PutAsync(new Put("k", "v"));
        await using (await replica.Client.AcquireLockAsync("job"))
        {
            Assert.Equal(0, (await RunAsync("export", PathOf("held"))).Status);
        }

        Assert.Equal("imported 1; skipped 1 of locks\n", (await RunAsync("import", PathOf("held"))).Out);
        Assert.Null(await replica.Client.LeaderAsync("job"));
    }

    [Theory]
    [InlineData("import")]
    [InlineData("restore")]
    public async Task A_file_without_the_time_to_live_needs_the_option(string verb)
    {
        await using var replica = await StartAsync("paxos");
        var file = FileWith(7, """{"key":"a","value":"v"}""", Line("b", "1f", null));

        var refused = await RunAsync(verb, file);
        Assert.Matches("^1 .*no TTL for 1 key.*--ttl", $"{refused.Status} {refused.Error}");
        Assert.Null(await replica.Client.GetEntryAsync("a"));

        Assert.Equal(0, (await RunAsync(verb, file, "--ttl", "3600")).Status);
        Assert.Equal(s_hour, ((LeaseResult)(await replica.Client.SendAsync(new GetLease(0x1f))).Store!).TimeToLive);
    }

    [Fact]
    public void An_earlier_file_of_wpaxos_has_the_time_to_live_in_the_id()
    {
        using var file = File.OpenRead(FileWith(0, Line("k", "40000014f3a1c2d7", null)));

        Assert.Equal(TimeSpan.FromSeconds(10), new ExportReader(file).Entries().Single().Lease.TimeToLive);
    }

    [Theory]
    [InlineData("694d7a3b5c1e0f04")]
    [InlineData("session")]
    public void An_id_of_another_store_has_no_time_to_live(string lease)
    {
        using var file = File.OpenRead(FileWith(0, Line("k", lease, null)));

        Assert.True(new ExportReader(file).Entries().Single().LacksTimeToLive);
    }

    [Theory]
    [InlineData("paxos", "import")]
    [InlineData("paxos", "restore --overwrite")]
    [InlineData("m2paxos", "import")]
    [InlineData("m2paxos", "restore --overwrite")]
    public async Task A_time_to_live_without_a_lease_gets_its_own_in_every_import(string algorithm, string verb)
    {
        await using var replica = await StartAsync(algorithm);
        foreach (var seconds in (int[])[600, 600, 900])
        {
            var file = FileWith(
                0, $$"""{"key":"a","value":"v","ttl":{{seconds}}}""",
                """{"key":"b","value":"v","lease":null,"ttl":7200}""");

            Assert.Matches("^[a-z]+ 2( keys)?\n", (await RunAsync($"{verb} {file}")).Out);
            Assert.Equal((seconds, 7200), (await SecondsOfAsync("a"), await SecondsOfAsync("b")));
        }
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("m2paxos")]
    public async Task A_lease_that_the_cluster_has_does_not_replace_the_time_to_live(string algorithm)
    {
        await using var replica = await StartAsync(algorithm);
        await RunAsync("import", FileWith(0, Line("first", "1", 600)));

        foreach (var _ in Enumerable.Range(0, 2))
        {
            var file = FileWith(0, Line("user/1", "1", 7200), Line("user/2", "2", 900));
            Assert.Equal("imported 2\n", (await RunAsync("import", file)).Out);
        }

        Assert.Equal(
            (600, 7200, 900),
            (await SecondsOfAsync("first"), await SecondsOfAsync("user/1"), await SecondsOfAsync("user/2")));
    }

    [Fact]
    public async Task The_last_line_of_a_key_decides_its_time_to_live()
    {
        await using var replica = await StartAsync("paxos");
        var between = Enumerable.Range(10, 200).Select(static n => Line($"k{n}", $"{n}", 600));
        var file = FileWith(
            0,
            [Line("a", "1", 60), Line("b", "2", 60), .. between, """{"key":"a","value":"v"}""", Line("b", "3", 900)]);

        Assert.Equal("imported 202\n", (await RunAsync("import", file)).Out);

        Assert.Equal((0, 900), ((await replica.Client.GetEntryAsync("a"))!.Lease, await SecondsOfAsync("b")));
    }

    [Theory]
    [InlineData("m2paxos", 1, 600_000_000, "a TTL is at most 536870911 seconds")]
    [InlineData("paxos", StoreLimits.LeaseKeys + 1, 60, "a lease has at most 25000 keys")]
    public async Task A_lease_beyond_the_limits_of_the_protocol_is_refused_before_any_write(
        string algorithm, int keys, int seconds, string error)
    {
        await using var replica = await StartAsync(algorithm);
        var leased = Enumerable.Range(0, keys).Select(n => Line($"k{n}", "1f", seconds));

        var ran = await RunAsync("import", FileWith(0, ["""{"key":"a","value":"v"}""", .. leased]));

        Assert.Matches($"^1 .*{error}", $"{ran.Status} {ran.Error}");
        Assert.Null(await replica.Client.GetStringAsync("a"));
    }

    [Fact]
    public async Task Keys_that_cannot_share_their_lease_keep_its_time_to_live()
    {
        await using var replica = await StartAsync("m2paxos");

        var ran = await RunAsync("import", FileWith(7, Line("a", "1f", 3600), Line("b", "1f", 3600)));

        Assert.Contains("keys cannot share a lease", ran.Error, StringComparison.Ordinal);
        Assert.Equal((3600, 3600), (await SecondsOfAsync("a"), await SecondsOfAsync("b")));
    }

    [Fact]
    public async Task A_protocol_without_leases_gets_no_key()
    {
        await using var replica = await StartAsync("epaxos");

        var refused = await RunAsync("import", FileWith(7, """{"key":"a","value":"v"}""", Line("b", "1f", 60)));

        Assert.Matches("^1 .*has no leases", $"{refused.Status} {refused.Error}");
        Assert.Null(await replica.Client.GetStringAsync("a"));
    }

    [Fact]
    public async Task A_lease_that_expires_before_its_key_is_written_is_granted_again()
    {
        await using var replica = await StartAsync("paxos");
        Cluster.Store = DispatchProxy.Create<IPaxiClient, InterferenceTests.Interceptor>();
        var (interceptor, grants) = ((InterferenceTests.Interceptor)Cluster.Store, 0);
        interceptor.Inner = replica.Client;
        interceptor.Answer = command =>
            command is GrantLease && ++grants == 1 ? Task.FromResult(new Reply { Outcome = Outcome.Done }) : null;

        Assert.Equal("imported 1\n", (await RunAsync("import", FileWith(7, Line("k", "1f", 3600)))).Out);
        Assert.Equal(0x1f, (await replica.Client.GetEntryAsync("k"))!.Lease);
    }

    [Fact]
    public async Task A_backup_during_which_a_lease_ends_is_restored_without_an_option()
    {
        await using var source = await StartAsync("paxos");
        var client = source.Client;
        var ended = (await client.PutAsync(new Put("gone", "v") { TimeToLive = 24 * s_hour })).GrantedLease;
        await client.PutAsync(new Put("moved", "v") { Lease = ended });
        await client.PutAsync(new Put("detached", "v") { Lease = ended });
        var successor = 0L;
        Cluster.Store = DispatchProxy.Create<IPaxiClient, InterferenceTests.Interceptor>();
        var interceptor = (InterferenceTests.Interceptor)Cluster.Store;
        interceptor.Inner = client;
        interceptor.Answer = command => command is GetLease get && get.Id == ended ? EndLeaseBeforeAsync(get) : null;
        Assert.Equal(0, (await RunAsync("backup", PathOf("saved"))).Status);

        await using var target = await StartAsync("paxos");
        var ran = await RunAsync("restore", PathOf("saved"));

        Assert.Equal((0, ""), (ran.Status, ran.Error));
        Assert.Equal(TimeSpan.FromMinutes(2), (await LeaseOfAsync("gone")).TimeToLive);
        Assert.Equal(s_hour, (await LeaseOfAsync("moved")).TimeToLive);
        Assert.NotEqual(successor, (await LeaseOfAsync("moved")).Id);
        Assert.Equal(0, (await target.Client.GetEntryAsync("detached"))!.Lease);
        Assert.Equal("v", await target.Client.GetStringAsync("moved"));

        async Task<Reply> EndLeaseBeforeAsync(GetLease get)
        {
            successor = (await client.PutAsync(new Put("moved", "later") { TimeToLive = s_hour })).GrantedLease;
            await client.PutAsync(new Put("detached", "later"));
            await client.SendAsync(new RevokeLease(ended));
            return await client.SendAsync(get);
        }

        async Task<LeaseResult> LeaseOfAsync(string key)
        {
            var id = (await target.Client.GetEntryAsync(key))!.Lease;
            return (LeaseResult)(await target.Client.SendAsync(new GetLease(id))).Store!;
        }
    }

    [Fact]
    public async Task A_replica_that_has_no_keys_yet_does_not_make_a_used_cluster_look_new()
    {
        await using var replica = await StartAsync("m2paxos");
        await replica.Client.PutAsync(new Put("k", "v"));
        Cluster.Store = DispatchProxy.Create<IPaxiClient, EmptyLocalScans>();
        ((EmptyLocalScans)Cluster.Store).Inner = replica.Client;

        var ran = await RunAsync("import", FileWith(7, Line("a", "1f", 60)));

        Assert.Matches("^1 .*may issue lower revisions", $"{ran.Status} {ran.Error}");
    }

    [Fact]
    public async Task A_lease_with_a_key_that_the_user_may_not_read_is_saved_without_a_time_to_live()
    {
        await using var replica = await StartAsync("paxos");
        var lease = (await replica.Client.PutAsync(new Put("own/k", "v") { TimeToLive = s_hour })).GrantedLease;
        await replica.Client.PutAsync(new Put("other/k", "v") { Lease = lease });
        Cluster.Store = DispatchProxy.Create<IPaxiClient, InterferenceTests.Interceptor>();
        var interceptor = (InterferenceTests.Interceptor)Cluster.Store;
        interceptor.Inner = replica.Client;
        interceptor.Answer = command => command is GetLease get
            ? replica.Client.SendAsync(get with { LeaseScope = new RangeSet([KeyRange.Prefix("own/")]) })
            : null;

        var ran = await RunAsync("export", PathOf("own"), "--prefix", "own/");

        Assert.Matches("^0 exported 1 .*needs --ttl for 1", $"{ran.Status} {ran.Out}{ran.Error}");
        using var file = File.OpenRead(PathOf("own"));
        Assert.Equal(new SavedLease(lease, TimeSpan.Zero), new ExportReader(file).Entries().Single().Lease);
    }

    [Theory]
    [InlineData("job/1f", "1f", "")]
    [InlineData("job/1f", "1f", " --ttl 30d")]
    [InlineData("akka/leases/job", "1f", "")]
    [InlineData("job/4000000000000001", "10cc000000000001", " --ttl 30d")]
    public async Task A_lock_without_a_saved_time_to_live_gets_that_of_a_lock(string key, string lease, string option)
    {
        await using var replica = await StartAsync("paxos");

        Assert.Equal(0, (await RunAsync($"restore {FileWith(7, Line(key, lease, null))}{option}")).Status);

        var granted = await replica.Client.SendAsync(new GetLease((await replica.Client.GetEntryAsync(key))!.Lease));
        Assert.Equal(TimeSpan.FromSeconds(120), ((LeaseResult)granted.Store!).TimeToLive);
    }

    [Theory]
    [InlineData("mutex/1f")]
    [InlineData("akka/leases/job")]
    public async Task An_import_into_a_used_cluster_skips_every_kind_of_lock(string key)
    {
        await using var replica = await StartAsync("paxos");
        await replica.Client.PutAsync(new Put("k", "v"));

        var ran = await RunAsync("import", FileWith(1, Line(key, "1f", 60)));

        Assert.Equal("imported 0; skipped 1 of locks\n", ran.Out);
        Assert.Null(await replica.Client.GetEntryAsync(key));
    }

    private static string Line(string key, string lease, int? seconds) =>
        $$"""{"key":"{{key}}","value":"saved","lease":"{{lease}}"{{(seconds is null ? "" : $",\"ttl\":{seconds}")}}}""";

    private string FileWith(long revision, params string[] lines) => Write("keys.jsonl", $$"""
        {"paxi_export":1,"revision":{{revision}}}
        {{string.Join('\n', lines)}}
        {"end":true,"count":{{lines.Length}}}
        """);

    private async Task<int> SecondsOfAsync(string key)
    {
        var id = (await Cluster.Store!.GetEntryAsync(key))!.Lease;
        var lease = (await Cluster.Store!.SendAsync(new GetLease(id))).Store as LeaseResult;
        return (int)(lease?.TimeToLive ?? KeyLeases.TimeToLiveOf(id)).TotalSeconds;
    }

    private async Task<InMemoryReplica> StartAsync(string algorithm)
    {
        var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm));
        Cluster.Store = replica.Client;
        Cluster.Algorithm = algorithm;
        return replica;
    }

    public class EmptyLocalScans : InterferenceTests.Interceptor
    {
        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => base.Invoke(
            targetMethod,
            args is [Scan { Mode: ReadMode.Any } scan, .. var rest]
                ? [scan with { Range = KeyRange.Prefix("absent/") }, .. rest]
                : args);
    }
}
