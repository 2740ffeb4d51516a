using System.Net;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.Cli;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Whom <c>leave</c> and <c>remove</c> ask, and what they say.</summary>
[Trait("Category", "medium")]
public sealed class MemberVerbTests : CommandLineSpec
{
    private const string Refusal = "membership changes are accepted only from this replica's own machine";

    private string _epoch = "epoch 1: 1.1, 1.2, 1.3";

    [Fact]
    public async Task The_replica_of_this_machine_is_found_by_asking()
    {
        Cluster.Replica = (port, path) => path == "/members" ? (HttpStatusCode.OK, _epoch + "\n")
            : port == 8181 ? (HttpStatusCode.Forbidden, Refusal + "\n") : Take("epoch 3: 1.1, 1.2");
        var ran = await RunAsync("remove 1.3");

        Assert.Equal((0, "epoch 3: 1.1, 1.2\n", ""), (ran.Status, ran.Out, ran.Error));
        Assert.Equal(
            ["8181/members?remove=1.3&wait=3600", "8182/members?remove=1.3&wait=3600"],
            Cluster.Requests.Where(IsChange));
    }

    [Fact]
    public async Task Where_none_is_here_the_refusal_is_told()
    {
        Cluster.Replica = (_, path) => path == "/members" ? (HttpStatusCode.OK, _epoch + "\n") : (HttpStatusCode.Forbidden, Refusal + "\n");
        var ran = await RunAsync("remove 1.3");

        Assert.Equal((1, "", $"paxi remove: {Refusal}\n"), (ran.Status, ran.Out, ran.Error));
    }

    [Fact]
    public async Task What_is_not_a_refusal_is_asked_of_nobody_else()
    {
        Cluster.Replica = (_, path) => path == "/members" ? (HttpStatusCode.OK, _epoch + "\n") : (HttpStatusCode.Conflict, "another change is under way\n");
        var ran = await RunAsync("remove 1.3");

        Assert.Equal((1, "paxi remove: another change is under way\n"), (ran.Status, ran.Error));
        Assert.Single(Cluster.Requests, IsChange);
    }

    [Theory]
    [InlineData(HttpStatusCode.OK, "epoch 3: 1.1, 1.2, 1.3", 0)]
    [InlineData(HttpStatusCode.Conflict, "zone 2 still answers", 1)]
    [InlineData(HttpStatusCode.ServiceUnavailable, "the members are as before", 3)]
    public async Task The_removal_of_a_lost_zone_prints_its_report_and_its_outcome(
        HttpStatusCode code, string last, int status)
    {
        Cluster.Replica = (_, path) => path switch
        {
            "/members?lost=2" => (HttpStatusCode.OK, "Zone 2 is silent.\n"),
            "/members?accept-loss=2&lock-ttl=30&wait=3600" => (code, last),
            _ => (HttpStatusCode.OK, _epoch + ", 2.1\n"),
        };
        var ran = await RunAsync("leave 2 --accept-loss --lock-ttl 30");

        Assert.Equal(status, ran.Status);
        Assert.StartsWith("Zone 2 is silent.", ran.Error, StringComparison.Ordinal);
        Assert.Contains(last, ran.Out + ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_removal_of_a_zone_that_the_replicas_remember_can_be_repeated()
    {
        Cluster.Replica = (_, path) => (HttpStatusCode.OK, path == "/members?lost=3" ? "Zone 3 is gone." : _epoch);
        var ran = await RunAsync("leave 3 --accept-loss --lock-ttl 2m");

        Assert.Equal(0, ran.Status);
        Assert.Contains("nothing to remove", ran.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("leave 2 --accept-loss --lock-ttl 5", 1, "it cannot be removed")]
    [InlineData("leave 3 --accept-loss --lock-ttl 5", 2, "zone 3 has no voter")]
    [InlineData("leave 2 --accept-loss", 2, "--accept-loss needs --lock-ttl")]
    [InlineData("leave 2 --lock-ttl 5", 2, "--lock-ttl needs --accept-loss")]
    public async Task No_removal_is_requested_if_it_is_impossible_or_complete(string line, int status, string message)
    {
        Cluster.Replica = (_, path) => path == "/members"
            ? (HttpStatusCode.OK, _epoch + ", 2.1\n")
            : (HttpStatusCode.Conflict, "it cannot be removed");
        var ran = await RunAsync(line);

        Assert.Equal(status, ran.Status);
        Assert.Contains(message, ran.Error, StringComparison.Ordinal);
        Assert.DoesNotContain(Cluster.Requests, static path => path.Contains("accept", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_suggested_removal_leaves_the_lock_ttl_to_the_operator()
    {
        Cluster.Replica = (_, path) => path switch
        {
            "/members" => (HttpStatusCode.OK, _epoch + ", 2.1"),
            "/members?lost=2" => (HttpStatusCode.OK, "Any report."),
            _ => (HttpStatusCode.Conflict, "2.1 is unreachable"),
        };

        Assert.Contains(
            "`paxi leave 2 --accept-loss --lock-ttl SECONDS`", (await RunAsync("leave 2")).Error,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_replica_that_does_not_hold_the_request_is_polled()
    {
        var epochs = new Queue<string>(["epoch 2: 1.1, 1.2, 1.3 and 1.1, 1.2 jointly", "epoch 3: 1.1, 1.2"]);
        Cluster.Replica = (_, path) => path != "/members" ? (HttpStatusCode.Accepted, "in progress")
            : (HttpStatusCode.OK, Cluster.Requests.Any(IsChange) ? epochs.Dequeue() : _epoch);
        var ran = await RunAsync("remove 1.3");

        Assert.Equal((0, "epoch 3: 1.1, 1.2\n"), (ran.Status, ran.Out));
    }

    [Theory]
    [InlineData("epoch 2: 1.1, 1.2 and 1.1 jointly", true)]
    [InlineData("epoch 1: 1.1, 1.2", false)]
    [InlineData(null, false)]
    public async Task The_wait_outlasts_the_timeout_only_during_a_joint_epoch(string? members, bool waits)
    {
        var (driver, response, polls) = (new ReplicaId(1, 1), new TaskCompletionSource<ReplicaAnswer<Epoch>>(), 0);
        Cluster.Replica = (_, _) =>
        {
            if (++polls == 100)
            {
                response.SetResult(new(driver, AnswerKind.Done, null));
            }

            return members is null ? null : (HttpStatusCode.OK, members);
        };
        var removal = AdminCalls.Remove([new(1, 2)]);
        var answer = await new ChangeRequest<Epoch>(Cluster, removal) { PollInterval = TimeSpan.Zero }
            .WaitAsync(driver, response.Task, TimeSpan.Zero, CancellationToken.None);

        Assert.Equal((waits, !waits), (answer.Kind == AnswerKind.Done, answer.IsUndecided));
    }

    [Theory]
    [InlineData("epoch 3: 1.1, 10.2", true)]
    [InlineData("epoch 2: 1.1, 1.2 and 1.1, 2.1 jointly", true)]
    [InlineData("epoch 0: 1.1", false)]
    [InlineData("epoch 2: 1.1 and", false)]
    [InlineData("Zone 3 was last heard by 1.1", false)]
    public void The_line_of_the_members_keeps_its_released_format(string line, bool isValid) =>
        Assert.Equal(isValid ? line : null, MembersLine.Parse(line) is { } epoch ? MembersLine.Format(epoch) : null);

    private static bool IsChange(string request) => request.Contains("remove=", StringComparison.Ordinal);

    private (HttpStatusCode Status, string Body)? Take(string epoch)
    {
        _epoch = epoch;
        return (HttpStatusCode.OK, epoch + "\n");
    }
}
