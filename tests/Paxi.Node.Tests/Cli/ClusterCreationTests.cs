using System.Text;
using Paxi.Actors.Store;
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
