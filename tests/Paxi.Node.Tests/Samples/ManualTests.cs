using System.Text.RegularExpressions;
using Xunit;

namespace Paxi.Node.Tests.Samples;

/// <summary>The README and the pages of <c>docs/</c> hang together, and can be read as text.</summary>
public sealed partial class ManualTests
{
    private const int MaxLineLength = 159;

    private static readonly string Root = ReadmeTests.Root();
    private static readonly string Docs = Path.Combine(Root, "docs");
    private static readonly string[] Pages =
        [.. Directory.GetFiles(Root, "*.md"), .. Directory.GetFiles(Docs, "*.md")];

    [Fact]
    public void EveryLinkLeadsToAFileAndEveryAnchorToAHeading()
    {
        var links = Pages.SelectMany(LinksOf).ToArray();
        Assert.Contains(links, static link => link.Anchor.Length > 0);
        AssertNone(links
            .Where(static link => !Path.Exists(link.File) || (link.Anchor.Length > 0 && !AnchorsOf(link.File).Contains(link.Anchor)))
            .Select(static link => $"{Name(link.Page)}: there is no {Name(link.File)}#{link.Anchor}".TrimEnd('#')));
    }

    [Fact]
    public void TheIndexListsEveryPage()
    {
        var index = Path.Combine(Docs, "README.md");
        var listed = LinksOf(index).Select(static link => link.File).Append(index);
        AssertNone(Pages.Except(listed).Select(static page => $"docs/README.md does not list {Name(page)}"));
    }

    [Fact]
    public void LinesAreShort() => AssertNone(
        from page in Pages
        from line in File.ReadLines(page).Index()
        where line.Item.Length > MaxLineLength
        select $"{Name(page)}:{line.Index + 1} has {line.Item.Length} characters; it may have {MaxLineLength}");

    private static IEnumerable<(string Page, string File, string Anchor)> LinksOf(string page) =>
        from link in Link().Matches(InlineCode().Replace(ProseOf(page), ""))
        let path = link.Groups["path"].Value
        select (page, path.Length == 0 ? page : Path.GetFullPath(path, Path.GetDirectoryName(page)!), link.Groups["anchor"].Value);

    /// <summary>As GitHub makes them.</summary>
    private static IEnumerable<string> AnchorsOf(string page) => Heading().Matches(ProseOf(page))
        .Select(static heading => Punctuation().Replace(heading.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-'));

    private static string ProseOf(string page) => CodeBlock().Replace(File.ReadAllText(page).ReplaceLineEndings("\n"), "");

    private static string Name(string path) => Path.GetRelativePath(Root, path);

    private static void AssertNone(IEnumerable<string> faults)
    {
        var lines = string.Join('\n', faults);
        Assert.True(lines.Length == 0, lines);
    }

    [GeneratedRegex(@"\]\((?!https?:)(?<path>[^)#\s]*)(#(?<anchor>[^)\s]*))?\)")]
    private static partial Regex Link();

    [GeneratedRegex("^#+ (.*)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();

    [GeneratedRegex("^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex("`[^`]*`")]
    private static partial Regex InlineCode();
}
