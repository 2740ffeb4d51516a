using System.CommandLine;
using Paxi.Bench.Cli;
using Paxi.Node;
using Paxi.Node.Cli;
using Paxi.Node.Common;
using Xunit;

namespace Paxi.Bench.Tests.Manual;

/// <summary>
/// The parsers of both programs accept the command lines of the README and the manual. No command is executed, so
/// what a command checks only when it runs, such as its files and the text of <c>--set</c>, is not checked.
/// </summary>
public sealed class ManualCommandTests
{
    [Fact]
    public async Task Every_command_line_is_accepted()
    {
        var root = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../.."));
        var commands = Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories)
            .Append(Path.Combine(root, "README.md"))
            .Append(Path.Combine(root, "samples", "README.md"))
            .SelectMany(page => PageCommands.Find(Path.GetRelativePath(root, page), File.ReadAllLines(page)))
            .ToArray();
        Assert.InRange(commands.Count(static command => command.Program == PageCommands.Store), 80, int.MaxValue);
        Assert.InRange(commands.Count(static command => command.Program == PageCommands.Bench), 8, int.MaxValue);

        var errors = await ErrorsAsync(commands);
        Assert.True(errors.Length == 0, errors);
    }

    [Fact]
    public async Task The_help_of_paxi_bench_has_an_accepted_example_of_every_command()
    {
        var root = BenchCommandLine.Create();
        using var help = new StringWriter { NewLine = "\n" };
        Assert.Equal(ExitStatus.Good, await BenchCommandLine.RunAsync(root, ["--help"], TextWriter.Null, help));

        // At least two spaces separate an example from its description.
        var examples = help.ToString().Split('\n')
            .Where(static line => line.StartsWith("  paxi-bench ", StringComparison.Ordinal))
            .Select(static line => line.Trim().Split("  ")[0]);
        var commands = PageCommands.Find("help", ["```sh", .. examples, "```"]).ToArray();

        var names = root.Subcommands.Where(static command => !command.Hidden).Select(static command => command.Name);
        var shown = commands.Select(static command => command.Arguments[0]);
        Assert.Equal(names.Order(StringComparer.Ordinal), shown.Order(StringComparer.Ordinal));
        Assert.Equal("", await ErrorsAsync(commands));
    }

    [Theory]
    [InlineData("paxi putt key value", "there is no command 'putt'")]
    [InlineData("paxi put key --jsn", "there is no option '--jsn'")]
    [InlineData("paxi get", "KEY is missing")]
    [InlineData("paxi-bench local --client 3", "'--client'")]
    [InlineData("paxi-bench compare paxos raft --turn 3", "'--turn'")]
    public async Task A_wrong_command_line_is_reported_with_its_page_and_line(string line, string reason)
    {
        var errors = await ErrorsAsync(PageCommands.Find("page.md", ["```sh", line, "```"]));
        Assert.StartsWith($"page.md:2: {line}", errors, StringComparison.Ordinal);
        Assert.Contains(reason, errors[$"page.md:2: {line}".Length..], StringComparison.Ordinal);
    }

    [Fact]
    public void Commands_are_found_in_scripts_and_after_prompts()
    {
        const string page = """
            paxi in prose
            ```sh
            LOAD='--clients 2'
            paxi-bench local $LOAD \
              --set "grid.fz = 1"    # the reader's comment
            echo 'a | b' | paxi shell 2>&1 > out && paxi get 'a#;b' &
            dotnet run --project src/Paxi.Node -- up
            kubectl exec paxi-0 -- paxi status
            docker run -v paxi:/data paxi server
            ```
            ```console
            $ for n in 2 3; do
                paxi leave 4.$n --at host:$((n + 1))
              done
            paxi leave: output
            ```
            """;
        string[] expected =
        [
            "p:4: paxi-bench local --clients 2 --set 'grid.fz = 1'", "p:6: paxi shell", "p:6: paxi get 'a#;b'",
            "p:7: paxi up", "p:8: paxi status", "p:9: paxi server", "p:13: paxi leave 4.2 --at host:1",
        ];
        Assert.Equal(expected, PageCommands.Find("p", page.Split('\n')).Select(static command => command.ToString()));
    }

    private static async Task<string> ErrorsAsync(IEnumerable<PageCommand> commands)
    {
        using var error = new StringWriter();
        var context = new CliContext(Stream.Null, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = static _ => throw new InvalidOperationException("no cluster was expected"),
        };
        var (store, bench) = (PaxiCommandLine.Create(context), BenchCommandLine.Create());
        ReplaceActions(store, static _ => ExitStatus.Good);
        ReplaceActions(bench, RejectUnknownOptions);

        var errors = new List<string>();
        foreach (var command in commands)
        {
            error.GetStringBuilder().Clear();
            var status = command.Program == PageCommands.Store
                ? await PaxiCommandLine.RunAsync(store, command.Arguments, context)
                : await BenchCommandLine.RunAsync(bench, command.Arguments, error, TextWriter.Null);
            if (status != ExitStatus.Good)
            {
                errors.Add($"{command}\n  {error}");
            }
        }

        return string.Concat(errors);
    }

    private static void ReplaceActions(Command parent, Func<ParseResult, int> action)
    {
        foreach (var command in parent.Subcommands)
        {
            command.SetAction(action);
            ReplaceActions(command, action);
        }
    }

    /// <summary>The parser takes an unknown option of <c>paxi-bench compare</c> for a candidate.</summary>
    private static int RejectUnknownOptions(ParseResult parsed) =>
        parsed.CommandResult.Tokens.FirstOrDefault(static token => token.Value.StartsWith('-')) is { } unknown
            ? throw new UsageException($"unknown option '{unknown.Value}'")
            : ExitStatus.Good;
}
