using System.Net;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Whom <c>paxi transfer-leader</c> asks, and how it reports each answer. The leader is 1.2.</summary>
public sealed class TransferLeaderVerbTests : CommandLineSpec
{
    [Fact]
    public async Task It_asks_only_the_leader()
    {
        Answer(HttpStatusCode.OK, "1.1 is the leader\n");
        var ran = await RunAsync("transfer-leader 1.1");

        Assert.Equal((0, "1.1 is the leader\n", ""), (ran.Status, ran.Out, ran.Error));
        Assert.Equal("8182/members?leader=1.1", Assert.Single(Cluster.Requests, IsTransfer));
        Assert.Equal(
            """{"outcome":"done","error":null,"leader":"1.1"}""" + "\n",
            (await RunAsync("transfer-leader 1.1 --json")).Out);
    }

    [Theory]
    [InlineData("9.9", "9.9 is not a known replica; the voters are 1.1, 1.2")]
    [InlineData("1.3", "1.3 is not a voter; the voters are 1.1, 1.2")]
    [InlineData("one", "a replica ID")]
    public async Task A_wrong_target_is_a_usage_error(string id, string error)
    {
        Answer(HttpStatusCode.OK, "");

        Assert.Contains(error, await ErrorOfAsync("transfer-leader", id), StringComparison.Ordinal);
        Assert.DoesNotContain(Cluster.Requests, IsTransfer);
    }

    [Theory]
    [InlineData(HttpStatusCode.Conflict, "1.1 cannot take over", 1, "1.1 cannot take over")]
    [InlineData(HttpStatusCode.Forbidden, "run it there", 1, "the leader 1.2 refused: run it there")]
    [InlineData(HttpStatusCode.Accepted, "it timed out", 3, "it timed out; run `paxi status` to check")]
    [InlineData(HttpStatusCode.BadGateway, "", 3, "the transfer may still complete")]
    public async Task Only_a_confirmed_transfer_succeeds(HttpStatusCode code, string body, int status, string error)
    {
        Answer(code, body);
        var ran = await RunAsync("transfer-leader 1.1");

        Assert.Equal((status, ""), (ran.Status, ran.Out));
        Assert.Contains(error, ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_leader_any_replica_gives_the_reason()
    {
        Cluster.Replica = (port, path) => port == 8181 ? null
            : path == "/status" ? Status(port, "null")
            : (HttpStatusCode.Conflict, "epaxos has no single leader that can be moved");
        var ran = await RunAsync("transfer-leader 1.1");

        Assert.Equal(
            (1, "paxi transfer-leader: epaxos has no single leader that can be moved\n"), (ran.Status, ran.Error));
    }

    [Fact]
    public async Task A_leader_that_does_not_answer_is_named()
    {
        Cluster.Replica = (port, _) => port == 8182 ? null : Status(port);
        var ran = await RunAsync("transfer-leader 1.1");

        Assert.Equal(1, ran.Status);
        Assert.Contains("the leader 1.2 cannot be asked: connection refused", ran.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Cluster.Requests, IsTransfer);
    }

    private static bool IsTransfer(string request) => request.Contains("leader=", StringComparison.Ordinal);

    private static (HttpStatusCode, string) Status(int port, string leader = "\"1.2\"") => (HttpStatusCode.OK, $$"""
        {
          "id": "1.{{port - 8180}}", "algorithm": "paxos", "state": "running", "reason": "", "members": [],
          "leader": {{leader}}, "ballot": "3.1.2", "roles": { "epochs": { "epoch": "1", "voters": "1.1 1.2" } }
        }
        """);

    private void Answer(HttpStatusCode code, string body) =>
        Cluster.Replica = (port, path) => path == "/status" ? Status(port) : (code, body);
}
