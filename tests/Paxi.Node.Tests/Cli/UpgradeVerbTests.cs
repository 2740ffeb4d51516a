using System.Net;
using Paxi.Actors.Administration;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The levels have a character for each replica, where "-" stands for one that reports none.</summary>
public sealed class UpgradeVerbTests : CommandLineSpec
{
    private const string Silent = "no answer";

    /// <summary>What each replica reports; null for one that is too old to report it.</summary>
    private readonly string?[] _releases = [Releases.Own, Releases.Own, Releases.Own];
    private string _voters = "1.1 1.2 1.3";

    [Theory]
    [InlineData("000", true)]
    [InlineData("00-", false)]
    [InlineData("555", true)]
    [InlineData("777", true)]
    [InlineData("888", false)]
    [InlineData("---", false)]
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
    [InlineData("upgrade finish", "paxos", "888", 0)]
    [InlineData("upgrade finish", "wpaxos", "888", 0)]
    [InlineData("upgrade finish", "wpaxos", "---", 1)]
    [InlineData("upgrade", "wpaxos", "000", 1)]
    [InlineData("upgrade finish", "kpaxos", "---", 0)]
    [InlineData("upgrade", "paxos", "888", 0)]
    [InlineData("upgrade", "paxos", "000", 1)]
    [InlineData("upgrade finish", "epaxos", "---", 0)]
    [InlineData("upgrade start", "wpaxos", "000", 2)]
    public async Task Other_cases_request_no_change(string command, string algorithm, string levels, int status)
    {
        Answer(algorithm, levels);

        Assert.Equal(status, (await RunAsync(command)).Status);
        Assert.DoesNotContain(Cluster.Requests, IsChange);
    }

    [Theory]
    [InlineData("upgrade", "paxos", "888")]
    [InlineData("upgrade", "wpaxos", "888")]
    [InlineData("upgrade finish", "paxos", "888")]
    [InlineData("upgrade finish", "wpaxos", "888")]
    [InlineData("upgrade finish", "wpaxos", "000")]
    public async Task It_names_the_voters_that_may_run_another_release(string command, string algorithm, string levels)
    {
        Answer(algorithm, levels);
        (string? Release, string Text)[] cases =
            [(null, "unknown runs on 1.3"), ("99.0.0", "99.0.0 runs on 1.3"), (Silent, "no answer from 1.3")];
        foreach (var (release, text) in cases)
        {
            _releases[2] = release;
            var ran = await RunAsync(command);

            Assert.Equal(1, ran.Status);
            Assert.Contains($"the release of this command: {text}. ", ran.Error, StringComparison.Ordinal);
            Assert.DoesNotContain("upgrade finish", (await RunAsync("status")).Out, StringComparison.Ordinal);
        }

        Assert.DoesNotContain(Cluster.Requests, IsChange);
    }

    /// <summary>The numbers are relative to the release of the command.</summary>
    [Theory]
    [InlineData("upgrade", "paxos", "888", 0, 1, 0)]
    [InlineData("upgrade", "wpaxos", "888", 0, 1, 0)]
    [InlineData("upgrade", "wpaxos", "555", 0, 1, 1)]
    [InlineData("upgrade finish", "wpaxos", "555", 0, 1, 0)]
    [InlineData("upgrade", "wpaxos", "888", 1, 1, 1)]
    [InlineData("upgrade", "paxos", "888", -1, 1, 1)]
    public async Task It_accepts_a_later_patch_release_on_every_voter(
        string command, string algorithm, string levels, int minor, int patch, int status)
    {
        var own = Version.Parse(Releases.Own.Split('-')[0]);
        Array.Fill(_releases, $"{own.Major}.{own.Minor + minor}.{own.Build + patch}");
        Answer(algorithm, levels);

        Assert.Equal(status, (await RunAsync(command)).Status);

        _releases[0] = Releases.Own;
        Assert.Equal(1, (await RunAsync(command)).Status);
    }

    [Theory]
    [InlineData("1.1 1.2", null, 0)]
    [InlineData("1.1 1.2", Silent, 0)]
    [InlineData("1.1 1.2 1.4", null, 1)]
    public async Task The_voters_count_and_not_the_replicas_of_the_file(string voters, string? last, int status)
    {
        (_voters, _releases[2]) = (voters, last);
        Answer("epaxos", "---");

        Assert.Equal(status, (await RunAsync("upgrade")).Status);
    }

    [Theory]
    [InlineData("1.0.0", "Release: 1.0.0.", "1.0.0")]
    [InlineData(Silent, "Release: 1.0.0 at 1.1, 1.2.", null)]
    [InlineData(null, "Releases differ: 1.0.0 at 1.1, 1.2; unknown at 1.3.", "unknown")]
    public async Task The_status_shows_each_release(string? last, string line, string? inJson)
    {
        (_releases[0], _releases[1], _releases[2]) = ("1.0.0", "1.0.0", last);
        Answer("epaxos", "---");

        var screen = (await RunAsync("status")).Out;
        Assert.Contains($"\n{line}\n", screen, StringComparison.Ordinal);
        Assert.Equal(last is null, screen.Contains("unknown release is older than 1f541300", StringComparison.Ordinal));
        var replicas = (await RunAsync("status --json")).Json.GetProperty("replicas");
        Assert.Equal(inJson, replicas[2].GetProperty("release").GetString());
    }

    private static bool IsChange(string request) => request.Contains("upgrade=finish", StringComparison.Ordinal);

    private string Roles(char level) => $$"""
        "epochs": { "epoch": "1", "voters": "{{_voters}}", "level": "{{level}}" }
        """;

    private void Answer(string algorithm, string levels, HttpStatusCode code = HttpStatusCode.OK) =>
        Cluster.Replica = (port, path) => _releases[port - 8181] == Silent ? null
            : path != "/status" ? (code, "the reason") : (HttpStatusCode.OK, $$"""
            {
              "id": "1.{{port - 8180}}", "algorithm": "{{algorithm}}", "state": "running", "reason": "", "members": [],
              {{(_releases[port - 8181] is { } release ? $"\"release\": \"{release}\"," : "")}}
              "roles": { {{Roles(levels[port - 8181])}} }
            }
            """);
}
