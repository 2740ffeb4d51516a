using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary><c>/members?leader=ID</c>. The fake replica takes the outcome from the node number of the target.</summary>
public sealed class LeaderTransferTests(RestFixture server) : IClassFixture<RestFixture>
{
    [Theory]
    [InlineData(TransferOutcome.Transferred, 200, "1.1 is the leader")]
    [InlineData(TransferOutcome.AlreadyLeader, 200, "1.2 is the leader")]
    [InlineData(TransferOutcome.TimedOut, 202, "may still complete")]
    [InlineData(TransferOutcome.NotLeader, 409, "1.1 is not the leader; send the request to 1.2")]
    [InlineData(TransferOutcome.InvalidTarget, 409, "is not a voter")]
    [InlineData(TransferOutcome.NotSupported, 409, "test has no single leader")]
    [InlineData(TransferOutcome.InProgress, 409, "another leadership transfer")]
    [InlineData(TransferOutcome.TargetUnavailable, 409, "cannot take over")]
    public async Task Each_outcome_has_its_status(TransferOutcome outcome, int code, string text)
    {
        var answer = await server.SendAsync("POST", $"/members?leader=1.{(int)outcome + 1}", "");

        Assert.Equal(code, answer.Code);
        Assert.Contains(text, answer.Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET", "leader=one", "", 400)]
    [InlineData("GET", "leader=", "", 400)]
    [InlineData("GET", "leader=1.1&remove=1.2", "", 400)]
    [InlineData("HEAD", "leader=1.1", "", 405)]
    [InlineData("GET", "leader=1.1", "Via: 1.1 proxy\r\n", 403)]
    public async Task A_refused_request_does_not_reach_the_replica(
        string method, string query, string headers, int code)
    {
        server.Replica.Take();
        var answer = await server.SendAsync(method, $"/members?{query}", headers: headers, port: server.QuorumPort);

        Assert.Equal(code, answer.Code);
        Assert.Empty(server.Replica.Take());
    }
}
