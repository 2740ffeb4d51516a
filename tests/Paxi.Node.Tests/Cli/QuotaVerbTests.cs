using System.Net;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Whom <c>paxi quota</c> asks, and what it prints.</summary>
public sealed class QuotaVerbTests : CommandLineSpec
{
    private long _set;

    [Fact]
    public async Task It_shows_each_replica_and_status_shows_the_fullest()
    {
        Cluster.Replica = (port, _) => Status(port);
        Assert.Matches(@"1\.2 +2 MiB +4 MiB +50 % +default", (await RunAsync("quota")).Out);
        Assert.Matches(@"1\.3 .* store\.quota", (await RunAsync("quota")).Out);
        Assert.Matches(@"on 1\.3, keys and values take 512 KiB, old versions 256 KiB, and overhead .* 2\.3 MiB",
            (await RunAsync("quota")).Out);
        var status = await RunAsync("status");
        Assert.Contains("store: 3 MiB of 4 MiB used (75 %) on 1.3", status.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_goes_to_the_first_replica_that_allows_it_with_a_version_above_all_others()
    {
        Cluster.Replica = (port, path) =>
        {
            _set = port == 8182 && path != "/status" ? 20L << 30 : _set;
            return path == "/status" ? Status(port) : (port == 8182 ? HttpStatusCode.OK : HttpStatusCode.Forbidden, "");
        };
        var ran = await RunAsync("quota 20g");

        Assert.Equal(0, ran.Status);
        Assert.Contains("20 GiB", ran.Out, StringComparison.Ordinal);
        Assert.StartsWith("warning: the default of replica 1.1 is 4 MiB", ran.Error, StringComparison.Ordinal);
        Assert.Equal("8182/_paxi/quota?size=21474836480&version=4", Cluster.Requests.Last(IsChange));
    }

    [Fact]
    public async Task A_quota_that_leaves_no_room_is_set_with_a_warning()
    {
        Cluster.Replica = (port, path) =>
        {
            _set = path == "/status" ? _set : 20;
            return path == "/status" ? Status(port) : (HttpStatusCode.OK, "");
        };
        var ran = await RunAsync("quota 20");

        Assert.Equal(0, ran.Status);
        Assert.Contains("leaves no room for writes", ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_size_may_have_a_fraction_and_a_space()
    {
        Cluster.Replica = (port, path) => path == "/status" ? Status(port) : (HttpStatusCode.Conflict, "no");
        await RunAsync("quota 1.5 GB");

        Assert.Contains("size=1500000000&", Cluster.Requests.Last(IsChange), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_majority_nothing_is_changed()
    {
        Cluster.Replica = (port, _) => port == 8181 ? Status(port) : (HttpStatusCode.ServiceUnavailable, "");
        var ran = await RunAsync("quota 1g");

        Assert.Equal(1, ran.Status);
        Assert.Contains("a majority of the voters", ran.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Cluster.Requests, IsChange);
    }

    [Theory]
    [InlineData("0")]
    [InlineData("much")]
    [InlineData("1.5")]
    [InlineData("1 5g")]
    [InlineData("9999999g")]
    public async Task A_wrong_size_is_a_usage_error(string size) =>
        Assert.Equal(2, (await RunAsync($"quota {size}")).Status);

    private static bool IsChange(string request) => request.Contains('?', StringComparison.Ordinal);

    private (HttpStatusCode, string) Status(int port) => (HttpStatusCode.OK, $$"""
        {
          "id": "1.{{port - 8180}}", "algorithm": "paxos", "state": "running", "reason": "", "members": [],
          "roles": {
            "epochs": { "epoch": "1", "voters": "1.1 1.2 1.3" },
            "gateway": {
              "quota_used": "{{(port - 8180) << 20}}", "quota": "{{(_set > 0 ? _set : 4 << 20)}}",
              "live_bytes": "{{512 << 10}}", "old_version_bytes": "{{256 << 10}}",
              "quota_default": "{{4 << 20}}", "quota_set": "{{_set}}",
              "quota_configured": "{{(port == 8183 ? 4 << 20 : 0)}}",
              "quota_version": "{{(_set > 0 ? 4 : port - 8180)}}"
            }
          }
        }
        """);
}
