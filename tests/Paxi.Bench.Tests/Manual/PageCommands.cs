using System.Text.RegularExpressions;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Tests.Manual;

/// <summary>A call of <c>paxi</c> or <c>paxi-bench</c>, with the line of the page on which it starts.</summary>
internal sealed record PageCommand(string Page, int Line, string Program, string[] Arguments)
{
    public override string ToString() =>
        $"{Page}:{Line}: {Program} {string.Join(' ', Arguments.Select(ShellWords.Quote))}";
}

/// <summary>
/// Finds the calls of both programs in a Markdown page: in <c>sh</c> blocks, and after the prompt <c>$</c> in any
/// block. It understands only as much shell syntax as the manual uses.
/// </summary>
internal static partial class PageCommands
{
    public const string Store = "paxi";
    public const string Bench = "paxi-bench";

    public static IEnumerable<PageCommand> Find(string page, IEnumerable<string> lines)
    {
        var variables = new Dictionary<string, string>();
        foreach (var (number, line) in ShellLines(lines))
        {
            // The body of a loop may follow on the same line.
            if (Loop().Match(line) is { Success: true } loop)
            {
                variables[loop.Groups[1].Value] = loop.Groups[2].Value;
            }

            // A substitution such as $((8088 + n)) yields a number wherever the manual passes one to these programs.
            var expanded = Variable().Replace(
                Substitution().Replace(line, "1"), use => variables.GetValueOrDefault(use.Groups[1].Value, use.Value));
            foreach (var words in Split(expanded, $"{page}:{number}"))
            {
                if (Call(Assign(words, variables)) is [Store or Bench, ..] call)
                {
                    yield return new PageCommand(page, number, call[0], call[1..]);
                }
            }
        }
    }

    /// <summary>The lines that a reader types, without the prompt and with continuation lines joined.</summary>
    public static IEnumerable<(int Number, string Text)> ShellLines(IEnumerable<string> lines)
    {
        string? language = null;
        var (start, pending, inLoop) = (0, "", false);
        foreach (var (index, line) in lines.Select(static text => text.Trim()).Index())
        {
            var hasPrompt = line.StartsWith("$ ", StringComparison.Ordinal);
            if (line.StartsWith("```", StringComparison.Ordinal))
            {
                (language, pending, inLoop) = (language is null ? line[3..] : null, "", false);
            }
            else if (language is not null && (IsScript(language) || hasPrompt || inLoop || pending.Length > 0))
            {
                start = pending.Length == 0 ? index + 1 : start;
                pending += hasPrompt ? line[2..] : line;
                if (pending.EndsWith('\\'))
                {
                    pending = pending[..^1];
                    continue;
                }

                yield return (start, pending);
                inLoop = pending.EndsWith("; do", StringComparison.Ordinal) || (inLoop && pending != "done");
                pending = "";
            }
        }
    }

    private static bool IsScript(string language) => language is "sh" or "bash" or "zsh" or "shell";

    /// <summary>The words of each command of a list or pipeline, without comments and redirections.</summary>
    private static string[][] Split(string line, string place)
    {
        var commands = Token().Replace(
            line, static token => token.Groups["operator"].Success ? "\n" : token.Groups["word"].Value);
        try
        {
            return [.. commands.Split('\n').Select(static command => ShellWords.Split(command).ToArray())];
        }
        catch (UsageException problem)
        {
            throw new FormatException($"{place}: {problem.Message}", problem);
        }
    }

    /// <summary>Records the variables that a command sets, and returns the words after them.</summary>
    private static string[] Assign(string[] words, Dictionary<string, string> variables)
    {
        switch (words)
        {
            case ["do" or "then" or "export", .. var rest]:
                return Assign(rest, variables);
            case [var word, .. var rest] when word.Split('=', 2) is [var name, var value]:
                variables[name] = value;
                return Assign(rest, variables);
            default:
                return words;
        }
    }

    /// <summary>Removes the tool that starts the program.</summary>
    private static string[] Call(string[] words) => words switch
    {
        ["dotnet", "run", ..] when words.Contains("src/Paxi.Node") => [Store, .. AfterOptions(words)],
        ["dotnet", "run", ..] when words.Contains("src/Paxi.Bench") => [Bench, .. AfterOptions(words)],
        ["kubectl", "exec", ..] => [.. AfterOptions(words)],
        ["docker", "run", ..] => [.. words.SkipWhile(static word => word != Store)],
        _ => words,
    };

    private static IEnumerable<string> AfterOptions(string[] words) =>
        words.SkipWhile(static word => word != "--").Skip(1);

    [GeneratedRegex(@"\bfor (\w+) in ([^\s;]+)")]
    private static partial Regex Loop();

    [GeneratedRegex(@"\$\{?(\w+)\}?")]
    private static partial Regex Variable();

    [GeneratedRegex(@"\$\([^)]*\)+")]
    private static partial Regex Substitution();

    [GeneratedRegex("""#.*|\d?[<>]+&?\s*[^\s|&;]+|(?<operator>[|&;]+)|(?<word>('[^']*'|"[^"]*"|\\.|[^\s'"|&;<>])+)""")]
    private static partial Regex Token();
}
