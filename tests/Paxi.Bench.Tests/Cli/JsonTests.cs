using System.CommandLine;
using System.Text;
using System.Text.Json;
using Paxi.Bench.Cli;
using Paxi.Bench.Processes;
using Paxi.Node;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Bench.Tests.Cli;

/// <summary>With <c>--json</c> standard output has one object and nothing else, for every verb of both programs.</summary>
public sealed class JsonTests
{
    private const string Store = "paxi";
    private const string Load = "paxi-bench";

    [Theory]
    [InlineData(Store)]
    [InlineData(Load)]
    public async Task Every_verb_has_it_for_its_help_and_for_a_failure(string program)
    {
        var root = program == Store ? PaxiCommandLine.Create(Context(Stream.Null, TextWriter.Null)) : BenchCommandLine.Create();
        Command[] verbs = [.. root.Subcommands.Where(static verb => !verb.Hidden)];
        Assert.Equal(verbs.Select(static verb => verb.Name), Names(await RunAsync(program, "help --json", 0), "verbs"));
        foreach (var verb in verbs)
        {
            var help = await RunAsync(program, $"help {verb.Name} --json", 0);
            Assert.True(Names(help, "options").Contains("--json"), $"{verb.Name} lacks --json");
            Assert.Equal(help.ToString(), (await RunAsync(program, $"{verb.Name} --json --help", 0)).ToString());
            var failure = await RunAsync(program, $"{verb.Name} --json --no-such-option", ExitStatus.Usage);
            Assert.Equal("failed", failure.GetProperty("outcome").GetString());
        }
    }

    [Theory]
    [InlineData("--version --json", 0, "version")]
    [InlineData("--json --version", 0, "version")]
    [InlineData("--help --json", 0, "verbs")]
    [InlineData("nothing --json", 2, "error")]
    [InlineData("--json", 2, "error")]
    public async Task A_command_line_without_a_subcommand_prints_JSON_too(string line, int status, string member)
    {
        Assert.NotEmpty((await RunAsync(Store, line, status)).GetProperty(member).ToString());
        Assert.NotEmpty((await RunAsync(Load, line, status)).GetProperty(member).ToString());
    }

    [Theory]
    [InlineData(Store, "--json get k", "put the command before")]
    [InlineData(Store, "simulate --algorithm paxos --faults nothing --json", "nothing")]
    [InlineData(Store, "check nowhere --json", "there is no such file")]
    [InlineData(Store, "help --json nope", "there is no command 'nope'")]
    [InlineData(Load, "help nope --json", "there is no command 'nope'")]
    [InlineData(Load, "run --config nowhere --json", "nowhere does not exist")]
    public async Task A_failure_says_why(string program, string line, string why) =>
        Assert.Contains(why, (await RunAsync(program, line, ExitStatus.Usage)).GetProperty("error").GetString(), StringComparison.Ordinal);

    [Fact]
    public async Task The_report_for_people_goes_to_standard_error()
    {
        var printed = new List<string>();
        await using var bench = ChildProcess.StartDotnet("bench", "paxi-bench.dll", ["micro", "quorum", "--list", "--json"], printed.Add);
        await bench.Exited.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(["quorum"], Names(JsonSerializer.Deserialize<JsonElement>(Assert.Single(printed)), "benchmarks"));
        Assert.Contains(bench.LastLines, static line => line.StartsWith("quorum ", StringComparison.Ordinal));
    }

    private static IEnumerable<string?> Names(JsonElement json, string list) =>
        json.GetProperty(list).EnumerateArray().Select(static entry => entry.GetProperty("name").GetString());

    private static CliContext Context(Stream output, TextWriter error) => new(output, error, Stream.Null, false, static () => 80)
    {
        OpenCluster = static _ => throw new InvalidOperationException("no cluster was expected"),
    };

    /// <returns>All of standard output, which must be one line.</returns>
    private static async Task<JsonElement> RunAsync(string program, string line, int status)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        await using var text = new StreamWriter(output) { AutoFlush = true, NewLine = "\n" };
        var ended = program == Store
            ? await PaxiCommandLine.RunAsync(line.Split(' '), Context(output, error))
            : await BenchCommandLine.RunAsync(BenchCommandLine.Create(), line.Split(' '), error, text);
        var printed = Encoding.UTF8.GetString(output.ToArray());
        Assert.True(ended == status && printed.Split('\n') is [['{', .., '}'], ""], $"{program} {line}: {ended}\n{printed}{error}");
        return JsonSerializer.Deserialize<JsonElement>(printed);
    }
}
