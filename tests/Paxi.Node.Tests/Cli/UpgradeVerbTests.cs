using System.Net;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The levels have a character for each replica, where "-" stands for one that reports none.</summary>
/// <remarks>"n" and "y" stand for level 5 without and with the write limits of the store.</remarks>
public sealed class UpgradeVerbTests : CommandLineSpec
{
    [Theory]
    [InlineData("000", true)]
    [InlineData("00-", false)]
    [InlineData("555", false)]
    [InlineData("---", false)]
    [InlineData("nnn", true)]
    [InlineData("nn5", false)]
    [InlineData("yyy", false)]
    public async Task The_status_suggests_it_when_every_voter_is_upgraded(string levels, bool suggests)
    {
        Answer("wpaxos", levels);

        Assert.Equal(suggests, (await RunAsync("status")).Out.Contains("upgrade finish", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(HttpStatusCode.OK, 0, "The upgrade is finished.")]
    [InlineData(HttpStatusCode.Conflict, 1, "the reason")]
    [InlineData(HttpStatusCode.ServiceUnavailable, 3, "run the command again")]
    public async Task It_reports_the_answer_of_an_upgraded_voter(HttpStatusCode code, int status, string text)
    {
        Answer("wpaxos", "-00", code);
        var ran = await RunAsync("upgrade finish");

        Assert.Equal(status, ran.Status);
        Assert.Contains(text, ran.Out + ran.Error, StringComparison.Ordinal);
        Assert.StartsWith("8182/", Assert.Single(Cluster.Requests, IsChange), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("upgrade finish", "paxos", "---", 0)]
    [InlineData("upgrade finish", "wpaxos", "555", 0)]
    [InlineData("upgrade finish", "wpaxos", "---", 1)]
    [InlineData("upgrade", "wpaxos", "000", 1)]
    [InlineData("upgrade", "wpaxos", "5nn", 1)]
    [InlineData("upgrade", "kpaxos", "nnn", 1)]
    [InlineData("upgrade finish", "wpaxos", "yyy", 0)]
    [InlineData("upgrade start", "wpaxos", "000", 2)]
    public async Task Other_cases_request_no_change(string command, string algorithm, string levels, int status)
    {
        Answer(algorithm, levels);

        Assert.Equal(status, (await RunAsync(command)).Status);
        Assert.DoesNotContain(Cluster.Requests, IsChange);
    }

    [Theory]
    [InlineData("upgrade")]
    [InlineData("upgrade finish")]
    public async Task The_newest_level_is_not_reported_as_proof_that_every_voter_is_upgraded(string command)
    {
        // Release 0.7.0 reports the same status as a later one.
        Answer("wpaxos", "yyy");
        var ran = await RunAsync(command);

        Assert.Equal(0, ran.Status);
        Assert.DoesNotContain("The upgrade is finished", ran.Out, StringComparison.Ordinal);
        Assert.Contains("nothing to finish", ran.Out, StringComparison.Ordinal);
    }

    private static bool IsChange(string request) => request.Contains("upgrade=finish", StringComparison.Ordinal);

    private static string Roles(char level) => $$"""
        "epochs": { "epoch": "1", "voters": "1.1 1.2 1.3", "level": "{{(char.IsLetter(level) ? '5' : level)}}" }
        """
        + (char.IsLetter(level) ? $$""", "gateway": { "write_limits": "{{(level == 'y' ? "yes" : "no")}}" }""" : "");

    private void Answer(string algorithm, string levels, HttpStatusCode code = HttpStatusCode.OK) =>
        Cluster.Replica = (port, path) => path != "/status" ? (code, "the reason") : (HttpStatusCode.OK, $$"""
            {
              "id": "1.{{port - 8180}}", "algorithm": "{{algorithm}}", "state": "running", "reason": "", "members": [],
              "roles": { {{Roles(levels[port - 8181])}} }
            }
            """);
}
