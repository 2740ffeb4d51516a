using System.Text.RegularExpressions;
using Xunit;

namespace Paxi.Bench.Tests.Manual;

/// <summary>The commands of the manual avoid the syntax that differs between interactive Bash and zsh.</summary>
public sealed partial class ShellSyntaxTests
{
    private static readonly string[] OtherPages =
    [
        "samples/README.md",
        "spec/README.md",
        "src/package.md",
        "tests/Paxi.Compatibility.Tests/released/README.md",
        "tests/Paxi.Processes.Tests/Robustness/README.md",
        "tests/Paxi.Protocols.Tests/Planted/README.md",
    ];

    [Fact]
    public void Every_command_can_be_pasted()
    {
        var root = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../.."));
        var problems = Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories)
            .Concat(Directory.GetFiles(root, "*.md"))
            .Concat(OtherPages.Select(page => Path.Combine(root, page)))
            .SelectMany(page => Problems(Path.GetRelativePath(root, page), File.ReadAllLines(page)));

        var report = string.Join('\n', problems);
        Assert.True(report.Length == 0, report);
    }

    [Theory]
    [InlineData("paxi heal    # ends California's partition", "comment")]
    [InlineData("# Start the replicas.", "comment")]
    [InlineData("curl http://host/key?read=any", "pattern")]
    [InlineData("paxi-bench wan --set zones=[1]", "pattern")]
    [InlineData("paxi get config/*", "pattern")]
    [InlineData("kill $(jobs -p)", "jobs -p")]
    [InlineData("load='--clients 2'; paxi-bench local $load", "$load")]
    public void Syntax_that_differs_is_reported(string line, string reason)
    {
        var problem = Assert.Single(Problems("page.md", ["```sh", line, "```"]));
        Assert.StartsWith("page.md:2: ", problem, StringComparison.Ordinal);
        Assert.Contains(reason, problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("curl 'http://host/key?read=any' -d \"a # [b]\"")]
    [InlineData("tar -xzf dist/paxi-*.tar.gz; echo $?")]
    [InlineData("held='Paxi-Lock: 5'; curl -H \"$held\" $address")]
    public void Portable_syntax_is_accepted(string line) => Assert.Empty(Problems("page.md", ["```sh", line, "```"]));

    private static IEnumerable<string> Problems(string page, string[] lines)
    {
        var variablesWithSpaces = new HashSet<string>();
        foreach (var (number, line) in PageCommands.ShellLines(lines))
        {
            variablesWithSpaces.UnionWith(Names(AssignmentWithSpace(), line));
            if (ProblemOf(Quoted().Replace(line, "''"), variablesWithSpaces) is { } problem)
            {
                yield return $"{page}:{number}: {problem}";
            }
        }
    }

    private static string? ProblemOf(string unquoted, HashSet<string> variablesWithSpaces)
    {
        if (Comment().IsMatch(unquoted))
        {
            return "interactive zsh takes a comment for arguments; move it to the text around the block";
        }

        if (Wildcard().IsMatch(unquoted))
        {
            return "zsh rejects a pattern that matches no file; quote the word with ?, * or [";
        }

        if (unquoted.Contains("jobs -p", StringComparison.Ordinal))
        {
            return "in zsh, jobs -p prints more than process IDs; name the jobs, as in kill %1 %2";
        }

        var name = Names(Variable(), unquoted).FirstOrDefault(variablesWithSpaces.Contains);
        return name is null ? null : $"zsh does not split ${name} into words; use a function, or repeat the words";
    }

    private static IEnumerable<string> Names(Regex pattern, string text) =>
        pattern.Matches(text).Select(static match => match.Groups[1].Value);

    [GeneratedRegex("""'[^']*'|"(\\.|[^"\\])*"|\\.""")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"(^|\s)#")]
    private static partial Regex Comment();

    /// <summary>Omits <c>$?</c>, the command <c>[</c>, and patterns for files, such as <c>*.json</c>.</summary>
    [GeneratedRegex(@"(?<!\$)\?|\*(?!\.\w)|\[\S")]
    private static partial Regex Wildcard();

    [GeneratedRegex("""(\w+)=('[^']*|"[^"]*)\s""")]
    private static partial Regex AssignmentWithSpace();

    [GeneratedRegex(@"\$\{?(\w+)")]
    private static partial Regex Variable();
}
