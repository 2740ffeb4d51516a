using System.Text.RegularExpressions;
using Paxi.Actors.Configuration;
using Xunit;

namespace Paxi.Node.Tests.Samples;

/// <summary>The README and the pages of <c>docs/</c> have working links and show valid code.</summary>
public sealed partial class ManualTests
{
    private static readonly string Root = ReadmeTests.Root();
    private static readonly string Docs = Path.Combine(Root, "docs");
    private static readonly string[] Pages =
    [
        .. Directory.GetFiles(Root, "*.md"),
        .. Directory.GetFiles(Docs, "*.md", SearchOption.AllDirectories),
        Path.Combine(Root, "samples", "README.md"),
    ];

    [Fact]
    public void EveryLinkLeadsToAFileAndEveryAnchorToAHeading()
    {
        var planted = Directory.GetFiles(Path.Combine(Root, "tests", "Paxi.Protocols.Tests", "Planted"), "*.md");
        var links = Pages.Concat(planted).SelectMany(LinksOf).ToArray();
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
    public void EveryBlockOfHoconParsesAndHasValidSettings()
    {
        var blocks = BlocksIn("hocon");
        Assert.Contains(blocks, static block => block.Text.StartsWith("paxi {", StringComparison.Ordinal));
        AssertNone(
            from block in blocks
            let error = Record.Exception(() => CheckSettings(block.Text))?.Message
            where error is not null
            select $"{block.Place}: {error}");
    }

    [Fact]
    public void AnUnknownSettingInABlockIsRejected() =>
        Assert.Throws<ConfigurationException>(static () => CheckSettings("paxi.grid.fzz = 1"));

    /// <summary>A fragment without addresses is checked for three zones of three replicas.</summary>
    private static void CheckSettings(string text)
    {
        text = text.Replace("${ZONE}", "1", StringComparison.Ordinal)
            .Replace("${NODE_HOST}", "host", StringComparison.Ordinal);

        // The files do not exist here, so their names serve as the tokens, and TLS has none.
        text = text.Replace("token-file =", "token =", StringComparison.Ordinal);
        text = TlsFile().Replace(text, "\"\"");
        var config = Akka.Configuration.ConfigurationFactory.ParseString(text);
        if (config.HasPath("paxi"))
        {
            var replicas = new SettingsOverrides { Zones = 3, Nodes = 3 };
            _ = PaxiSettings.Parse("block", text, config.HasPath("paxi.address") ? SettingsOverrides.None : replicas);
        }
    }

    /// <summary>The code blocks in these languages, including those of the README of the packages.</summary>
    private static (string Place, string Text)[] BlocksIn(params string[] languages) =>
    (
        from page in Pages.Append(Path.Combine(Root, "src", "package.md"))
        let text = File.ReadAllText(page).ReplaceLineEndings("\n")
        from block in CodeBlock().Matches(text)
        where languages.Contains(block.Groups["language"].Value)
        let line = text[..block.Index].Split('\n').Length
        select ($"{Name(page)}:{line}", block.Groups["code"].Value)
    ).ToArray();

    internal static IEnumerable<(string Page, string File, string Anchor)> LinksOf(string page) =>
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

    [GeneratedRegex("\"/[^\"]+\\.(pem|key|crt)\"")]
    private static partial Regex TlsFile();

    [GeneratedRegex(@"\]\((?!https?:)(?<path>[^)#\s]*)(#(?<anchor>[^)\s]*))?\)")]
    private static partial Regex Link();

    [GeneratedRegex("^#+ (.*)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();

    [GeneratedRegex(@"^ *```(?<language>\S*)\s(?<code>.*?)^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex("`[^`]*`")]
    private static partial Regex InlineCode();
}
