using Paxi.Actors.Clients;
using Paxi.Node.Cli.Backups;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>What a backup says about its cluster, and what a restore checks before it writes.</summary>
public sealed class BackupOriginTests : CommandLineSpec
{
    /// <summary>Format 1 of the origin. Its floors are far ahead of any clock.</summary>
    internal const string Sample = """
        {"paxi_export":1,"revision":0}
        {"key":"job/.lock/state","value":"paxi-lock/1 0000000000000000009 held 0000000000000001
        """ + """
         0000000000000000001 600000 0 1 "}
        {"key":"k","value":"v"}
        {"end":true,"count":2,"origin":{"format":1,"time":1700000000000000,"revision":70000000000000000,
        """ + """
        "fence":80000000000000000,"placement":{"fz":0,"fn":-1,"rules":[{"prefix":"ca/","zones":[1],"fz":0}]}}}
        """;

    [Fact]
    public async Task Verifying_shows_the_rules() => Assert.EndsWith(
        "saved with grid { fz = 0, fn = -1 }, placement = [{ prefix = \"ca/\", zones = [1], fz = 0 }]\n",
        (await RunAsync("restore", Write("file", Sample), "--verify")).Out);

    [Theory]
    [InlineData("\"format\":1", "\"format\":2", "\"origin\" has format 2, and this version reads 1")]
    [InlineData("\"fence\":8", "\"fence\":-8", "\"fence\" must be a whole number")]
    [InlineData("ca/", "", "the placement in its last line is not valid")]
    [InlineData("[1]", "7", "the placement in its last line is not valid")]
    public async Task An_invalid_origin_is_refused(string right, string wrong, string error) => Assert.Contains(
        error, await ErrorOfAsync("restore", Write("file", Sample.Replace(right, wrong)), "--verify"));

    [Theory]
    [InlineData(8, null, 5000)]
    [InlineData(8, 2000L, 5000)]
    [InlineData(2100, 2000L, 1_000_005_100)]
    [InlineData(8, 6000L, 1_000_006_000)]
    [InlineData(long.MaxValue, 0L, 1L << 58)]
    public void A_floor_is_the_time_unless_the_backup_was_ahead(long saved, long? savedAt, long floor) =>
        Assert.Equal(floor, ClusterFloors.FloorAbove(saved, savedAt, DateTimeOffset.UnixEpoch.AddMicroseconds(5000)));

    [Theory]
    [InlineData(8)]
    [InlineData(TimeSpan.MicrosecondsPerDay + 1000)]
    public void A_restore_allows_for_one_removal_of_a_lost_zone(long saved) => Assert.Equal(
        TimeSpan.MicrosecondsPerDay + 5000,
        ClusterFloors.FloorAboveLoss(saved, 2000, DateTimeOffset.UnixEpoch.AddMicroseconds(5000)));

    [Theory]
    [InlineData("restore --overwrite", 0, 1)]
    [InlineData("import", 0, 1)]
    [InlineData("restore --overwrite", 7, 0)]
    public async Task A_binary_key_stops_the_whole_file_unless_it_is_skipped(string verb, int lease, int status)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        Cluster.Store = replica.Client;
        var file = Write("file", $$"""
            {"paxi_export":1,"revision":0}
            {"key":"a","value":"v"}
            {"key_base64":"Yv0=","value":"v","lease":{{lease}}}
            {"end":true,"count":2}
            """);
        var ran = await RunAsync([.. verb.Split(' '), file, "--config", ConfigurationFile]);
        Assert.Equal((status, status == 0 ? "v" : null), (ran.Status, await replica.Client.GetStringAsync("a")));
        Assert.Equal(status == 1, ran.Error.Contains("use a cluster of paxos", StringComparison.Ordinal));
    }
}
