using System.Security.Cryptography;
using System.Text;
using Paxi.Actors.Administration;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Paxi.Node.Export;
using Paxi.Node.Tests.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary><c>paxi restore</c> with replicas that wait for their bootstrap.</summary>
[Trait("Category", "processes")]
public sealed class ClusterCreationTests : CommandLineSpec
{
    private const long SavedRevision = 9;

    [Theory]
    [InlineData("paxos", 3)]
    [InlineData("raft", 1)]
    [InlineData("wpaxos", 3)]
    public async Task The_result_is_that_of_a_restore_into_a_running_cluster(string algorithm, int nodes)
    {
        var floor = ClockFloor.At(DateTimeOffset.UtcNow);
        var file = WriteFile("keys", "v");

        var created = await RestoreAsync(bootstraps: false);
        var written = await RestoreAsync(bootstraps: true);

        Assert.Equal(written.Output, created.Output);
        Assert.Equal(written.Keys, created.Keys);

        async Task<(string Output, string[] Keys)> RestoreAsync(bool bootstraps)
        {
            await using var cluster = new TestCluster(nodes, $"algorithm = {algorithm}") { Bootstraps = bootstraps };
            await cluster.StartAsync([.. Enumerable.Range(1, nodes)]);
            var at = $"--at {cluster.Settings.Replicas[^1].Rest!.Authority} --timeout 60";

            var ran = await RunAsync($"restore {file} {at}");

            Assert.True(ran.Status == 0, ran.Error);
            var again = await RunAsync($"restore {file} {at}");
            Assert.Equal(bootstraps ? 1 : 0, again.Status);
            Assert.Equal(!bootstraps, again.Out.StartsWith("nothing was changed", StringComparison.Ordinal));
            Assert.Equal(!bootstraps, again.Error.Contains("paxi quota ", StringComparison.Ordinal));
            Assert.Equal(1, (await RunAsync($"restore {WriteFile("other", "w")} {at}")).Status);
            var saved = await RunAsync($"export {PathOf("saved")} {at}");
            Assert.True(saved.Status == 0, saved.Error);
            using var export = File.OpenRead(PathOf("saved"));
            List<string> keys = [];
            var summary = ExportSource.Check(export, key => keys.Add(Describe(key)));
            Assert.True(Math.Max(summary.Revision, summary.Origin?.Revision ?? 0) > floor);
            Assert.True((summary.Origin?.Fence ?? summary.Revision) > floor);
            var warnings = ran.Error.Split('\n').Order(StringComparer.Ordinal);
            return (ran.Out + string.Join('\n', warnings), [.. keys.Order(StringComparer.Ordinal)]);
        }

        // Fencing tokens and event offsets come from the clock, and the leases of locks are random.
        string Describe(ExportedKey key) => $"{key.Key} {key.Lease.TimeToLive} {(key.IsOfLock ? 0 : key.Lease.Id)} "
            + (key.FindHeldRecord() is { } held
                ? $"{held.Fence > floor} {held.TimeToLive} {Encoding.UTF8.GetString(held.Value.Span)}"
                : Encoding.UTF8.GetString(OffsetImport.Takes(key) ? key.Value[..2] : key.Value));
    }

    [Fact]
    public async Task It_waits_for_replicas_that_start_after_it()
    {
        await using var cluster = new TestCluster(1) { Bootstraps = false };
        var restoring = RunAsync($"restore {WriteFile("keys", "v")} --config {cluster.ConfigurationFile} --timeout 60");
        await cluster.StartAsync(1);

        var ran = await restoring;

        Assert.True(ran.Status == 0, ran.Error);
        Assert.Equal("v", await cluster.GetAsync(1, "a"));
    }

    /// <summary>These releases saved no TTL, and their last lines differ.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public async Task The_backups_of_earlier_releases_create_a_cluster(string algorithm)
    {
        const string Origin = """
            "origin":{"format":1,"time":1700000000000000,"revision":7,"fence":8,"placement":{"fz":0,"fn":-1,"rules":[]}}
            """;
        const string Limits = """
            "one_instant":true,"whole_transactions":true,"limits":{"format":1,"quota_bytes":1073741824,"max_versions":3}
            """;
        foreach (var (revision, fields) in ((int, string)[])[(7, ""), (0, $",{Origin}"), (0, $",{Origin},{Limits}")])
        {
            var text = Encoding.UTF8.GetBytes($$"""
                {"paxi_export":1,"revision":{{revision}},"checksum":"sha256"}
                {"key":"a","value":"text"}
                {"key":"b","value_base64":"dg==","lease":"1f"}
                {"end":true,"count":2{{fields}}}

                """);
            byte[] padded = [.. text, .. ExportFile.Padding(text.Length)];
            File.WriteAllBytes(PathOf("old"), [.. padded, .. SHA256.HashData(padded)]);
            await using var cluster = new TestCluster(1, $"algorithm = {algorithm}") { Bootstraps = false };
            await cluster.StartAsync(1);
            var command = $"restore {PathOf("old")} --ttl 1h --at {cluster.Settings.Replicas[0].Remote} --timeout 60";

            var ran = await RunAsync(command);

            Assert.True(ran.Status == 0, ran.Error);
            Assert.Equal(("text", "v"), (await cluster.GetAsync(1, "a"), await cluster.GetAsync(1, "b")));
            Assert.StartsWith("nothing was changed", (await RunAsync(command)).Out, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task It_needs_the_permissions_members_and_write_and_a_sufficient_quota()
    {
        await using var cluster = new TestCluster(1, """
            store.quota = 1m
            access.token = node
            access.users {
              node { token = node, may = [replicate] }
              app { token = app, may = [read, write] }
              admin { token = admin, may = [members] }
              both { token = both, may = [members, write] }
            }
            """)
        {
            Bootstraps = false,
        };
        await cluster.StartAsync(1);
        var (small, large) = (WriteFile("small", "v"), WriteFile("large", new string('v', 600_000)));

        Assert.Matches("^1 .*permission members", await RestoreAsync(small, "app"));
        Assert.Matches("^1 .*permission write", await RestoreAsync(small, "admin"));
        Assert.Matches("^1 .*set paxi.store.quota", await RestoreAsync(large, "both"));
        Assert.StartsWith("0 restored ", await RestoreAsync(small, "both"), StringComparison.Ordinal);

        async Task<string> RestoreAsync(string file, string token)
        {
            var ran = await RunAsync(
                $"restore {file} --at {cluster.Settings.Replicas[0].Remote} --token-file {Write("token", token)}");
            return $"{ran.Status} {ran.Out}{ran.Error}".ReplaceLineEndings(" ");
        }
    }

    [Fact]
    public async Task The_cluster_has_the_history_of_its_founder_and_is_overwritten_after_a_restart()
    {
        await using var cluster = new TestCluster(1, "store.history-bytes = 5m") { Bootstraps = false };
        await cluster.StartAsync(1);
        var (file, at) = (WriteFile("keys", "saved"), $"--at {cluster.Settings.Replicas[0].Remote} --timeout 60");
        Assert.Equal(0, (await RunAsync($"restore {file} {at}")).Status);
        Assert.Contains($"{5 << 20}", (await RunAsync($"retention --json {at}")).Out, StringComparison.Ordinal);
        await cluster.PutAsync(1, "a", "changed");
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);

        var ran = await RunAsync($"restore --overwrite {file} {at}");

        Assert.True(ran.Status == 0, ran.Error);
        Assert.Equal("saved", await cluster.GetAsync(1, "a"));
    }

    /// <summary>The third founder lacks the quota at first, so the others vote, but cannot decide.</summary>
    [Fact]
    public async Task A_restore_that_completes_the_cluster_of_another_file_reports_that()
    {
        await using var cluster = new TestCluster(3) { Bootstraps = false };
        var tight = Write("tight.hocon", File.ReadAllText(cluster.ConfigurationFile) + "paxi.store.quota = 1m");
        await cluster.StartAsync(1, 2);
        await cluster.StartAsync(PaxiSettings.Load(tight, new SettingsOverrides { Data = cluster.Data }), 3);
        var store = new InitialStore(
            StateLayout.Snapshot, new KeyValueStore(), cluster.Settings.Section, new RaiseFloors(0, 0));
        Assert.Null(store.Execute(new Set("a", "first")).Error);
        using var first = new InitialStateFile(store, source: new('a', 64), quotaBytes: 2 << 20);
        var timeout = TimeSpan.FromSeconds(60);
        var replica = await cluster[1].System.ActorSelection("/user/replica").ResolveOne(timeout);
        var admin = new ReplicaAdmin(replica, timeout);
        await cluster.UntilAsync("the first founder has voted", HasVotedAsync);
        await cluster.StopAsync(1);
        await cluster.StopAsync(3);
        await cluster.StartAsync(1, 3);

        var ran = await RunAsync(
            $"restore {WriteFile("second", "second")} --at {cluster.Settings.Replicas[0].Remote} --timeout 60");

        Assert.Equal(1, ran.Status);
        Assert.Contains("created with the keys of another file", ran.Out + ran.Error, StringComparison.Ordinal);
        Assert.Equal("first", await cluster.GetAsync(1, "a"));

        async Task<bool> HasVotedAsync()
        {
            var request = new BootstrapRequest { Restores = true, State = first.State };
            if (await admin.BootstrapAsync(request) is { State: BootstrapState.NeedsPart } asked)
            {
                await admin.UploadAsync(first.Read(asked.NextPart));
            }

            // Without a vote, a request that names no state proposes nothing.
            return (await admin.BootstrapAsync(request with { State = null })).State == BootstrapState.Proposed;
        }
    }

    private protected override IClusterAccess Open(string? config) =>
        ClusterAccess.Load(config, SettingsOverrides.None);

    private string WriteFile(string name, string value)
    {
        var record = new LockRecord(9, IsHeld: true, 1, 1, TimeSpan.FromMinutes(10), 0, 1, "ann"u8.ToArray());
        string[] lines =
        [
            $$"""{"key":"a","value":"{{value}}"}""",
            $$"""{"key":"b","value":"{{value}}"}""",
            """{"key":"shared/1","value":"v","lease":"1f","ttl":600}""",
            """{"key":"shared/2","value":"v","lease":"1f","ttl":600}""",
            """{"key":"expiring","value":"v","ttl":900}""",
            """{"key":"job/10cc000000000001","value":"x","lease":"10cc000000000001","ttl":600,"create_revision":4}""",
            """{"key":"job/10cc000000000002","value":"y","lease":"10cc000000000002","ttl":600,"create_revision":5}""",
            $$"""{"key":"held/.lock/state","value":"{{Encoding.UTF8.GetString(record.ToBytes())}}"}""",
            """{"key":"events/%offset","value":"0000000000000000007"}""",
        ];
        return Write(name, $$$"""
            {"paxi_export":1,"revision":{{{SavedRevision}}}}
            {{{string.Join('\n', lines)}}}
            {"end":true,"count":{{{lines.Length}}},"limits":{"format":1,"quota_bytes":1073741824,"max_versions":3}}
            """);
    }
}
