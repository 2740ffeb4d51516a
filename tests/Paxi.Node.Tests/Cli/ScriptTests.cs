using System.Net;
using System.Text;
using Paxi.Actors.Clients;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>What a script relies on: one JSON object, and an exit status that is true.</summary>
public sealed class ScriptTests : CommandLineSpec
{
    private const string Epoch = "epoch 1: 1.1, 1.2, 1.3\n";

    [Theory]
    [InlineData("members", 1)]
    [InlineData("remove 1.3", 1)]
    [InlineData("leave 1", 1)]
    [InlineData("history k", 1)]
    [InlineData("put", 2)]
    [InlineData("crash 9.9 1", 2)]
    [InlineData("check nowhere", 2)]
    [InlineData("up --config nowhere", 2)]
    public async Task A_verb_that_fails_says_why_in_its_object(string line, int status)
    {
        var ran = await RunAsync($"{line} --json");
        Assert.Equal((status, "failed"), (ran.Status, ran.Json.GetProperty("outcome").GetString()));
        Assert.EndsWith($"{ran.Json.GetProperty("error").GetString()}\n", ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Members_and_faults_are_one_object()
    {
        Cluster.Replica = static (_, _) => (HttpStatusCode.OK, "epoch 4: 1.1, 1.2, 1.3; 1.1 > 1.2 take part\n");
        Assert.Equal("""{"outcome":"done","error":null,"epoch":4,"joint":false,"voters":["1.1","1.2","1.3"]}""" + "\n", (await RunAsync("members --json")).Out);
        Assert.Equal("drop", (await RunAsync("drop 1.1 1.2 5 --json")).Json.GetProperty("fault").GetString());
    }

    [Fact]
    public async Task The_shell_gives_json_to_each_line()
    {
        Cluster.Replica = static (_, _) => (HttpStatusCode.OK, Epoch);
        Input = Encoding.UTF8.GetBytes("set -e\nmembers\nmembers --json\nhelp get\nnothing\nmembers\n");
        var lines = (await RunAsync("shell --json")).Out.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(["done", "done", "get", "failed"], lines.Select(static line => line.Split('"')[3]));

        Input = "get 'k\n"u8.ToArray();
        Assert.Equal("failed", (await RunAsync("shell --json")).Json.GetProperty("outcome").GetString());
    }

    [Theory]
    [InlineData("remove 1.3", "/members", 130)]
    [InlineData("remove 1.3", "/members?remove=1.3&wait=3600", 3)]
    [InlineData("crash 1.1 5", "/crash?t=5", 3)]
    public async Task Interrupted_is_undecided_once_a_change_was_asked_for(string line, string during, int status)
    {
        Cluster.Replica = (_, path) =>
        {
            if (path == during)
            {
                Interrupt.Cancel();
            }

            return (HttpStatusCode.OK, Epoch);
        };
        Assert.Equal(status, (await RunAsync(line)).Status);
    }

    [Fact]
    public async Task A_change_without_an_answer_has_not_failed()
    {
        Cluster.Replica = static (_, path) => path == "/members" ? (HttpStatusCode.OK, Epoch) : throw new TaskCanceledException();
        var ran = await RunAsync("remove 1.3 --json");
        Assert.Equal((3, "unknown"), (ran.Status, ran.Json.GetProperty("outcome").GetString()));
    }

    [Theory]
    [InlineData("get k", Outcome.Failed, 130)]
    [InlineData("get k", Outcome.Unknown, 130)]
    [InlineData("put k v", Outcome.Failed, 130)]
    [InlineData("put k v", Outcome.Unknown, 3)]
    [InlineData("put k v", Outcome.Done, 0)]
    public async Task Interrupted_is_130_where_nothing_has_happened(string line, Outcome outcome, int status)
    {
        Cluster.Client = _ =>
        {
            Interrupt.Cancel();
            return new Reply { Outcome = outcome, FailureKind = FailureKind.Cancelled, Error = "cancelled" };
        };
        Assert.Equal(status, (await RunAsync(line)).Status);
    }

    [Fact]
    public async Task An_interrupted_shell_runs_no_further_line_and_is_undecided()
    {
        Cluster.Client = _ =>
        {
            Interrupt.Cancel();
            return new Reply { Outcome = Outcome.Unknown, FailureKind = FailureKind.Cancelled, Error = "cancelled" };
        };
        Input = "put a 1\nput a 2\n"u8.ToArray();
        var ran = await RunAsync("shell --json");
        Assert.Equal((3, "unknown"), (ran.Status, ran.Json.GetProperty("outcome").GetString()));
        Assert.Contains("after command 1 were not run", ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Help_for_what_is_no_verb_is_a_usage_error_but_the_shell_lists_its_commands()
    {
        Assert.Equal(await ErrorOfAsync("nope"), await ErrorOfAsync("help", "nope"));
        Assert.Equal((await RunAsync("help")).Out, (await RunAsync("help help")).Out);

        Input = "help exit\n"u8.ToArray();
        var ran = await RunAsync("shell");
        Assert.Equal((0, ""), (ran.Status, ran.Error));
        Assert.Contains("put 42 hello", ran.Out, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("lock job ./job -h db1", "-h")]
    [InlineData("lock job ./job --json --help", "--json")]
    [InlineData("lock --ttl 5 job ./job orders --timeout=30", "--timeout")]
    [InlineData("lock job job -- orders", "--")]
    public async Task Lock_takes_no_word_from_its_command(string line, string word) => Assert.Contains(
        $"'{word}' could belong to paxi lock or to", await ErrorOfAsync(line.Split(' ')), StringComparison.Ordinal);

    [Fact]
    public async Task Help_is_a_word_too()
    {
        Assert.Equal((await RunAsync("--help")).Out, (await RunAsync("help")).Out);
        Assert.Equal((await RunAsync("get --help")).Out, (await RunAsync("help get")).Out);
        Assert.Contains("did you mean put?", await ErrorOfAsync("PUT"), StringComparison.Ordinal);
    }
}
