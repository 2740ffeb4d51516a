using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>What a backup says about its cluster, and what a restore checks before it writes.</summary>
[Trait("Category", "medium")]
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

    private const long Day = TimeSpan.MicrosecondsPerDay;

    [Theory]
    [InlineData("", "consistent only for each key")]
    [InlineData("\"whole_transactions\":true,", "with whole transactions, but not at one instant")]
    [InlineData("\"whole_transactions\":true,\"one_instant\":true,", "with whole transactions, all at one instant")]
    public async Task Verifying_shows_the_consistency(string field, string text)
    {
        var file = Write("file", Sample.Replace("\"origin\"", $"{field}\"origin\""));

        Assert.Contains($"2 keys, {text};", (await RunAsync("restore", file, "--verify")).Out);
        var json = (await RunAsync("restore", file, "--verify", "--json")).Json;
        Assert.Equal(field.Length > 0, json.GetProperty("whole_transactions").GetBoolean());
        Assert.Equal(field.Contains("one_instant"), json.GetProperty("one_instant").GetBoolean());
    }

    [Fact]
    public async Task Verifying_shows_the_cluster()
    {
        var file = Write("file", Sample.Replace("\"time\"", "\"cluster\":\"00000000000000a7\",\"time\""));

        var origin = (await RunAsync("restore", file, "--verify", "--json")).Json.GetProperty("origin");

        Assert.Equal("00000000000000a7", origin.GetProperty("cluster").GetString());
    }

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
    [InlineData(8, null, Day + 5000)]
    [InlineData(8, 2000L, Day + 5000)]
    [InlineData(Day + 1000, 2000L, Day + 5000)]
    [InlineData(Day + 2100, 2000L, Day + 1_000_005_100)]
    [InlineData(8, 2 * Day, (2 * Day) + 1_000_000_000)]
    [InlineData(long.MaxValue, 0L, 1L << 58)]
    public void A_floor_is_the_time_and_a_day_unless_the_backup_was_ahead(long saved, long? savedAt, long floor)
    {
        var now = DateTimeOffset.UnixEpoch.AddMicroseconds(5000);
        Assert.Equal(floor, ClockFloor.Above(ClockFloor.Aged(saved, savedAt, now), now));
    }

    [Theory]
    [InlineData("restore --overwrite", 0)]
    [InlineData("import", 0)]
    [InlineData("restore --overwrite --ttl 60", 7)]
    public async Task A_binary_key_stops_the_whole_file(string verb, int lease)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("m2paxos"));
        Cluster.Store = replica.Client;
        Cluster.Algorithm = "m2paxos";
        var file = Write("file", $$"""
            {"paxi_export":1,"revision":0}
            {"key":"a","value":"v"}
            {"key_base64":"Yv0=","value":"v","lease":{{lease}}}
            {"end":true,"count":2}
            """);
        var ran = await RunAsync([.. verb.Split(' '), file, "--config", ConfigurationFile]);
        Assert.Equal((1, null), (ran.Status, await replica.Client.GetStringAsync("a")));
        Assert.Contains("use a cluster of paxos", ran.Error, StringComparison.Ordinal);
    }
}
