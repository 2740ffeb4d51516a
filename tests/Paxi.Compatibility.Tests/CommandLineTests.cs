using System.CommandLine;
using System.CommandLine.Completions;
using System.Globalization;
using Paxi.Bench.Cli;
using Paxi.Node;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>
/// Scripts that call the programs go on working: every verb, option, alias and choice is there, and no more must be
/// said.
/// </summary>
public sealed class CommandLineTests
{
    private const string Needs = " is needed";

    [Fact]
    public void Verbs_and_options_of_paxi_remain() => Check("paxi", PaxiCommandLine.Create(CliContext.OfProcess()));

    [Fact]
    public void Verbs_and_options_of_paxi_bench_remain() => Check("paxi-bench", BenchCommandLine.Create());

    [Fact]
    public void An_option_that_is_gone_or_needed_now_is_told()
    {
        var before = new RootCommand
        {
            new Command("put")
            {
                new Argument<string>("KEY"),
                new Option<int>("--times", "-t") { DefaultValueFactory = static _ => 1 },
            },
        };
        var after = new RootCommand
        {
            new Command("put")
            {
                new Argument<string>("KEY"),
                new Option<int>("--times") { DefaultValueFactory = static _ => 2 },
                new Option<bool>("--new"),
                new Option<string>("--id") { Required = true },
            },
            new Command("more"),
        };
        Assert.Empty(Compare(Describe("p", before), Describe("p", before)));
        Assert.Equal(["p put --id is needed", "p put --times: default 1 is gone", "p put -t: 1 value is gone"],
            Compare(Describe("p", before), Describe("p", after)).Order(StringComparer.Ordinal));
    }

    private static void Check(string program, RootCommand root)
    {
        var present = Describe(program, root);
        Released.AssertKept($"{program}.cli.txt", () => present, released => Compare(released, present));
    }

    private static IEnumerable<string> Compare(
        IReadOnlyCollection<string> released, IReadOnlyCollection<string> present) =>
    [
        .. released.Except(present).Where(static line => !line.EndsWith(Needs, StringComparison.Ordinal))
            .Select(static line => $"{line} is gone"),
        .. present.Except(released)
            .Where(line => line.EndsWith(Needs, StringComparison.Ordinal) && released.Contains(VerbOf(line))),
    ];

    private static string VerbOf(string line) => line[..line[..^Needs.Length].LastIndexOf(' ')];

    /// <summary>A line for each thing that can be said.</summary>
    private static SortedSet<string> Describe(string path, Command command)
    {
        var lines = new SortedSet<string>(StringComparer.Ordinal) { path };
        foreach (var option in command.Options)
        {
            foreach (var name in option.Aliases.Append(option.Name))
            {
                lines.Add($"{path} {name}: {Count(option.Arity)}");
            }

            Add(lines, $"{path} {option.Name}", option.Required,
                option.HasDefaultValue && option.Arity.MaximumNumberOfValues > 0 ? option.GetDefaultValue() : null,
                option);
        }

        for (var place = 0; place < command.Arguments.Count; place++)
        {
            var argument = command.Arguments[place];
            var name = $"{path} argument-{place + 1}";
            lines.Add($"{name}: {Count(argument.Arity)}, {argument.Name}");
            Add(lines, name, argument.Arity.MinimumNumberOfValues > 0,
                argument.HasDefaultValue ? argument.GetDefaultValue() : null, argument);
        }

        foreach (var verb in command.Subcommands)
        {
            lines.UnionWith(Describe($"{path} {verb.Name}", verb));
        }

        return lines;
    }

    private static void Add(SortedSet<string> lines, string name, bool needed, object? value, Symbol symbol)
    {
        if (needed)
        {
            lines.Add(name + Needs);
        }

        if (value is not null)
        {
            lines.Add($"{name}: default {Show(value)}");
        }

        if (symbol is Option { Arity.MaximumNumberOfValues: 0 })
        {
            return;
        }

        lines.UnionWith(symbol.GetCompletions(CompletionContext.Empty)
            .Select(choice => $"{name}: may be {choice.Label}"));
    }

    private static string Show(object value) => value is System.Collections.IEnumerable many and not string
        ? string.Join(' ', many.Cast<object>().Select(Show))
        : Convert.ToString(value, CultureInfo.InvariantCulture) ?? "";

    private static string Count(ArgumentArity arity) =>
        (arity.MinimumNumberOfValues, arity.MaximumNumberOfValues) switch
        {
            (1, 1) => "1 value",
            (0, 0) => "no value",
            (var least, > 1000) => $"{least} or more values",
            var (least, most) => $"{least} to {most} values",
        };
}
