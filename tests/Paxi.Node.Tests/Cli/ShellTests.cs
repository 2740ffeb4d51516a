using System.Net;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Node.Cli;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>The shell: piped, and its parts at the prompt.</summary>
public sealed class ShellTests : CommandLineSpec
{
    private readonly Dictionary<string, ReadOnlyMemory<byte>> _store = [];

    public ShellTests() => Cluster.Client = command =>
    {
        switch (command)
        {
            case Get get:
                return new Reply { Outcome = Outcome.Done, Value = _store.TryGetValue(get.Key, out var value) ? value : (ReadOnlyMemory<byte>?)null };
            case Set set:
                _store[set.Key] = set.Value;
                return new Reply { Outcome = Outcome.Done };
            default:
                return new Reply { Outcome = Outcome.Failed, Error = "not in this test" };
        }
    };

    private Task<Ran> ShellAsync(string lines)
    {
        Input = Encoding.UTF8.GetBytes(lines);
        return RunAsync("shell");
    }

    [Fact]
    public async Task RunsLineAfterLineOnOneClient()
    {
        var ran = await ShellAsync("put a 'two words'\nget a\n\n# a remark\npaxi get a\nget b\n");
        Assert.Equal((0, "ok\ntwo words\ntwo words\n", "absent\n"), (ran.Status, ran.Out, ran.Error));
        Assert.Equal(4, Cluster.Sent.Count);
        Assert.Equal(1, Cluster.Disposed);
    }

    [Theory]
    [InlineData("put", 2, "put: KEY is missing: the key, 1 to 4096 bytes of UTF-8; see put --help")]
    [InlineData("gte x", 2, "there is no command 'gte'; did you mean get?; help lists them")]
    [InlineData("delete a", 1, "delete: failed, without effect: not in this test")]
    public async Task A_script_stops_at_a_command_that_fails(string line, int status, string message)
    {
        var ran = await ShellAsync($"put a 1\n\n{line}\nput b 1\n");
        Assert.Equal(
            (status, "ok\n", $"{message}\npaxi shell: stopped after line 3 with status {status}\n"),
            (ran.Status, ran.Out, ran.Error));
    }

    [Fact]
    public async Task A_script_stops_at_an_unknown_outcome()
    {
        Cluster.Client = static _ => new Reply { Outcome = Outcome.Unknown, Error = "no answer" };
        Assert.Equal(3, (await ShellAsync("put a 1\ndelete b\n")).Status);
        Assert.Single(Cluster.Sent);
    }

    [Theory]
    [InlineData("", 0, "")]
    [InlineData("get absent\nput b 1", 0, "ok\n")]
    [InlineData("set -euo pipefail\nput b 1\ndelete a\nput c 1", 1, "ok\n")]
    [InlineData("set +e\ndelete a\nput b 1", 0, "ok\n")]
    [InlineData("set +o errexit\ndelete a\nput b 1\ndelete a", 1, "ok\n")]
    [InlineData("set +e\ndelete a\nput b 1\nset -e\ndelete a\nput c 1", 1, "ok\n")]
    [InlineData("set +e\nput a\nput b 1", 2, "")]
    public async Task Set_decides_whether_a_failure_stops_a_script(string script, int status, string output)
    {
        var ran = await ShellAsync(script);
        Assert.Equal((status, output), (ran.Status, ran.Out));
    }

    [Fact]
    public async Task ExitEndsIt()
    {
        await ShellAsync("put a 1\nexit\nput b 1\n");
        Assert.Single(Cluster.Sent);
    }

    [Fact]
    public async Task TheVerbsThatRunProcessesAreNotThere()
    {
        Assert.Contains("there is no command 'shell'", (await ShellAsync("shell")).Error, StringComparison.Ordinal);
        Assert.Contains("there is no command 'up'", (await ShellAsync("up")).Error, StringComparison.Ordinal);
        var ran = await ShellAsync("help\nhelp put\n");
        Assert.Contains("  put 42 hello", ran.Out, StringComparison.Ordinal);
        Assert.Contains("Example: put 42 hello", ran.Out, StringComparison.Ordinal);
        Assert.DoesNotContain("paxi server", ran.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task OneClusterASession()
    {
        var ran = await ShellAsync($"get a --config {ConfigurationFile}\n");
        Assert.StartsWith(
            "get: pass --config to paxi shell itself; a session uses only one cluster; see get --help\n", ran.Error,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task JsonAndRestWorkAsOutside()
    {
        Cluster.Replica = (_, _) => (HttpStatusCode.OK, "ok\n");
        var ran = await ShellAsync("crash 1.1 5 --json\n");
        Assert.Equal("crash", ran.Json.GetProperty("fault").GetString());
    }

    [Theory]
    [InlineData("put a 'one\ndelete b\n# three'\n", "one\ndelete b\n# three")]
    [InlineData("# that's it\nput a \\\n  1 # it's one\n", "1")]
    [InlineData("put a \\\r\n'1\r\n2'\r\n\r\n", "1\r\n2")]
    [InlineData("put a [1,*]", "[1,*]")]
    public async Task A_command_can_have_several_lines_and_comments(string script, string value)
    {
        var ran = await ShellAsync(script);
        Assert.Equal((0, "ok\n", ""), (ran.Status, ran.Out, ran.Error));
        Assert.Equal(value, Encoding.UTF8.GetString(_store["a"].Span));
        Assert.Single(Cluster.Sent);
    }

    [Theory]
    [InlineData("put b 'x\nput c 1\n", "a quote is not closed")]
    [InlineData("delete b \\\n", "ends after a \\")]
    [InlineData("delete b \\", "ends after a \\")]
    [InlineData("put b - <<END\nput c 1\nEND\n", "use < as text")]
    [InlineData("put b 1; put c 1\n", "use ; as text")]
    [InlineData("put b \"$HOME\"\nput c 1\n", "use $ as text")]
    [InlineData("put b `\nput c 1\n`\n", "use ` as text")]
    [InlineData("put b ~\nput c 1\n", "use ~ as text")]
    [InlineData("put b '\uFFFD\nput c 1\n'\n", "not valid UTF-8")]
    [InlineData("if cas a 1 2\nthen\nput c 1\nfi\n", "'if' is not supported")]
    [InlineData("function f {\nput c 1\n}\n", "'function' is not supported")]
    [InlineData("set -ex\nput c 1\n", "'set -ex' is not supported")]
    [InlineData("exit 1\nput c 1\n", "exit takes no argument")]
    public async Task A_script_stops_before_a_command_that_is_refused(string rest, string reason)
    {
        var ran = await ShellAsync($"put a '\n'\n{rest}");
        Assert.Equal(2, ran.Status);
        Assert.StartsWith("paxi shell: stopped before line 3: ", ran.Error, StringComparison.Ordinal);
        Assert.Contains(reason, ran.Error, StringComparison.Ordinal);
        Assert.Single(Cluster.Sent);
    }

    [Fact]
    public async Task The_size_of_a_command_is_bounded_but_not_that_of_a_script()
    {
        var put = $"put a '{new string('\n', ShellWords.MaxCharacters / 3)}'\n";
        var ran = await ShellAsync($"{put}{put}{put}put b '{new string('\n', ShellWords.MaxCharacters)}'\nput c 1\n");
        Assert.Equal((2, "ok\nok\nok\n"), (ran.Status, ran.Out));
        Assert.Contains($"at most {ShellWords.MaxCharacters} characters", ran.Error, StringComparison.Ordinal);
    }

    [LinuxTheory]
    [InlineData("put a -")]
    [InlineData("put a --file /dev/stdin")]
    [InlineData("import -")]
    [InlineData("import /dev/fd/0")]
    [InlineData("placement apply /dev/stdin")]
    public async Task A_command_cannot_read_standard_input(string line)
    {
        var ran = await ShellAsync($"{line}\nput b 1\n");
        Assert.Equal(2, ran.Status);
        Assert.Contains("cannot read standard input", ran.Error, StringComparison.Ordinal);
        Assert.Empty(Cluster.Sent);
    }

    [LinuxTheory]
    [InlineData("put a")]
    [InlineData("put a --stdin")]
    [InlineData("put a --file no-such-file")]
    [InlineData("put a --file=- --ttl never")]
    [InlineData("put a --file:- --ttl never")]
    [InlineData("putt a --file /dev/fd/0")]
    [InlineData("put a --fiel=//dev/stdin")]
    [InlineData("put a - --tll 5")]
    [InlineData("put --ttl never -- a -")]
    [InlineData("put a --file /dev/stdin --ttl never")]
    public async Task The_input_of_a_mistyped_command_is_not_run(string line)
    {
        var ran = await ShellAsync($"{line}\nput b 1\n");
        Assert.Equal(2, ran.Status);
        Assert.Contains("stopped after line 1 with status 2", ran.Error, StringComparison.Ordinal);
        Assert.Empty(Cluster.Sent);
    }

    [Fact]
    public async Task A_closed_standard_input_is_not_an_empty_value()
    {
        using var error = new StringWriter();
        var context = new CliContext(Stream.Null, error, null, false, () => 80) { OpenCluster = _ => Cluster };
        Assert.Equal(2, await PaxiCommandLine.RunAsync(["put", "a", "-"], context));
        Assert.Contains("standard input is closed", error.ToString(), StringComparison.Ordinal);
        Assert.Empty(Cluster.Sent);
    }

    [Theory]
    [InlineData("", "get put delete cas add watch lease lock compact retention export import status owner history consensus members leave remove transfer-leader crash drop slow flaky partition heal quota placement upgrade help exit")]
    [InlineData("placement a", "apply")]
    [InlineData("c", "cas compact consensus crash")]
    [InlineData("get ", "'k 2' k1")]
    [InlineData("get k", "k1")]
    [InlineData("get k1 --i", "--id")]
    [InlineData("get k1 --id ", "1.1 1.2 1.3")]
    [InlineData("get --id 1.1 ", "'k 2' k1")]
    [InlineData("get k1 --read ", "any leader log quorum")]
    [InlineData("crash ", "1.1 1.2 1.3")]
    [InlineData("drop 1.1 ", "1.1 1.2 1.3")]
    [InlineData("drop 1.1 1.2 ", "")]
    [InlineData("partition 5 1.1 1.", "1.1 1.2 1.3")]
    [InlineData("put k1 '", "")]
    [InlineData("help cr", "crash")]
    [InlineData("nonsense ", "")]
    public void Completes(string line, string expected)
    {
        var completion = NewCompletion();
        completion.Remember(["get", "k1"]);
        completion.Remember(["put", "k 2", "v"]);
        completion.Remember(["crash", "1.1", "5"]);
        var offered = completion.Complete(line, line.Length);
        Assert.Equal(expected, string.Join(' ', offered.Words));
    }

    private ShellCompletion NewCompletion()
    {
        var context = new CliContext(Stream.Null, TextWriter.Null, Stream.Null, false, () => 80) { OpenCluster = _ => Cluster }.ForShell(_ => Cluster);
        return new ShellCompletion(PaxiCommandLine.Create(context), Cluster.Settings);
    }
}
