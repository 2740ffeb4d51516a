using System.Diagnostics;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Text;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>Enforces <c>max_line_length</c> of <c>.editorconfig</c>, which the compiler and formatter ignore.</summary>
public sealed class LineLengthTests
{
    private const int Limit = 120;

    /// <summary>Release 0.6.0. Its files may keep their long lines, unless their folder is listed below.</summary>
    private const string ExemptCommit = "e1b52a0c";

    private static readonly string Repository = Path.GetFullPath(SourceProject.Folder(".."));

    [Theory]
    [InlineData("Paxi.Core")]
    [InlineData("Paxi.KeyValue")]
    [InlineData("Paxi.Client")]
    [InlineData("Paxi.Remoting")]
    [InlineData("Paxi.Simulation")]
    [InlineData("Paxi.Actors", "Detector/")]
    [InlineData("Paxi.Actors", "Divergence/")]
    [InlineData("Paxi.Actors", "Gateway/")]
    [InlineData("Paxi.Actors", "Journal/")]
    [InlineData("Paxi.Actors", "Links/")]
    [InlineData("Paxi.Actors", "Logs/")]
    [InlineData("Paxi.Actors", "CustomStateMachines/")]
    [InlineData("Paxi.Actors", "Replicas/")]
    [InlineData("Paxi.Actors", "Rounds/")]
    [InlineData("Paxi.Actors", "StateMachines/")]
    [InlineData("Paxi.Actors", "Stamps/")]
    [InlineData("Paxi.Actors", "Versioning/")]
    [InlineData("Paxi.Protocols", "Common/")]
    [InlineData("Paxi.Protocols", "Paxos/")]
    [InlineData("Paxi.Protocols", "Raft/")]
    [InlineData("Paxi.Protocols", "WPaxos/")]
    [InlineData("Paxi.Node", "Cli/Backups/")]
    [InlineData("Paxi.Node", "Cli/Checks/")]
    [InlineData("Paxi.Node", "Cli/Cluster/")]
    [InlineData("Paxi.Node", "Cli/Processes/")]
    [InlineData("Paxi.Node", "Cli/Screens/")]
    [InlineData("Paxi.Node", "Diagnosis/")]
    [InlineData("Paxi.Node", "Cli/Store/")]
    [InlineData("Paxi.Node", "Common/")]
    [InlineData("Paxi.Node", "Discovery/")]
    [InlineData("Paxi.Node", "HttpCommon/")]
    public void Every_line_fits_the_limit(string project, string folder = "")
    {
        var files = SourceProject.Files(project, "*")
            .Where(file => file.StartsWith(folder, StringComparison.Ordinal))
            .Where(static file => Path.GetExtension(file) is ".cs" or ".csproj" or ".conf")
            .Order(StringComparer.Ordinal)
            .ToList();
        AssertFit([.. files.Select(file => $"src/{project}/{file}")]);
    }

    [Fact]
    public void Every_line_of_a_new_file_fits_the_limit()
    {
        var exempt = GitFiles($"ls-tree -z -r --name-only {ExemptCommit}").ToHashSet();
        var files = GitFiles("ls-files -z --cached --others --exclude-standard -- *.cs")
            .Where(file => !PathsInEnclosingFolders(file).Any(exempt.Contains))
            .Where(static file => File.Exists(Path.Combine(Repository, file)));
        AssertFit([.. files]);
    }

    [Theory]
    [InlineData("A.cs", "//{0}", 118, false)]
    [InlineData("A.cs", "//{0}\r\n", 118, false)]
    [InlineData("A.cs", "//{0}", 119, true)]
    [InlineData("A.cs", "var text = \"{0}\";", 120, true)]
    [InlineData("A.cs", "var text = \"\"\"\n{0}\n\"\"\";", 121, false)]
    [InlineData("a.conf", "#{0}", 120, true)]
    public void Only_a_raw_string_may_exceed_the_limit(string file, string template, int filler, bool isReported)
    {
        var text = template.Replace("{0}", new string('x', filler), StringComparison.Ordinal);
        Assert.Equal(isReported, LongLines(file, text).Any());
    }

    /// <summary>A file is not new because it has moved into a subfolder.</summary>
    private static IEnumerable<string> PathsInEnclosingFolders(string file)
    {
        var parts = file.Split('/');
        return Enumerable.Range(1, parts.Length - 1).Select(depth => string.Join('/', [.. parts[..depth], parts[^1]]));
    }

    private static void AssertFit(List<string> files)
    {
        Assert.NotEmpty(files);
        var found = files
            .SelectMany(static file => LongLines(file, File.ReadAllText(Path.Combine(Repository, file)))
                .Select(line => $"{file}:{line.LineNumber + 1} has {line.Span.Length} columns"))
            .ToList();

        Assert.True(found.Count == 0, $"""
            Wrap these lines to {Limit} columns by hand; dotnet format does not do it. Continue a comment on the next
            line, break code after a comma or before an operator, and split a long string with +.
            {string.Join(Environment.NewLine, found)}
            """);
    }

    private static string[] GitFiles(string arguments)
    {
        var git = Process.RunAndCaptureText("git", ["-C", Repository, .. arguments.Split(' ')]);
        Assert.True(git.ExitStatus.ExitCode == 0,
            $"git {arguments} failed. This test needs a clone with its full history. {git.StandardError}");
        return git.StandardOutput.Split('\0', StringSplitOptions.RemoveEmptyEntries);
    }

    private static IEnumerable<TextLine> LongLines(string file, string text) => SourceText.From(text).Lines
        .Where(line => line.Span.Length > Limit && !(Path.GetExtension(file) == ".cs" && IsInRawString(text, line)));

    /// <summary>A line inside a multi-line raw string cannot be wrapped without changing the string.</summary>
    private static bool IsInRawString(string text, TextLine line) =>
        SourceProject.Parse(text, "").GetRoot().FindToken(line.Start) is var token
        && token.Span.Contains(line.Span)
        && (token.IsKind(SyntaxKind.MultiLineRawStringLiteralToken)
            || token.IsKind(SyntaxKind.InterpolatedStringTextToken));
}
