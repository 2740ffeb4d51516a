using System.Text.RegularExpressions;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>What the pages for protocol authors show is what is compiled here.</summary>
public sealed partial class DocumentTests
{
    [Theory]
    [InlineData("guides/new-protocol.md")]
    [InlineData("reference/protocol-api.md")]
    public void EveryBlockOfCodeIsInTheSample(string page)
    {
        var root = Root();
        var folder = Path.Combine(root, "tests", "Paxi.Protocols.Tests", "Samples");
        var sources = Directory.GetDirectories(Path.Combine(root, "samples")).Append(folder)
            .SelectMany(static sample => Directory.GetFiles(sample, "*.cs"))
            .Select(file => Normalize(File.ReadAllText(file))).ToArray();
        var blocks = CodeBlock().Matches(File.ReadAllText(Path.Combine(root, "docs", page))).Select(match => match.Groups[1].Value).ToArray();
        Assert.True(blocks.Length >= 8, $"{blocks.Length} blocks of code");
        Assert.All(blocks, block => Assert.True(sources.Any(source => source.Contains(Normalize(block), StringComparison.Ordinal)), $"no sample has\n{block}"));
    }

    [GeneratedRegex("```csharp\r?\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    private static string Normalize(string text) => text.ReplaceLineEndings("\n");

    private static string Root()
    {
        for (var at = new DirectoryInfo(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            if (File.Exists(Path.Combine(at.FullName, "Paxi.Akka.sln")))
            {
                return at.FullName;
            }
        }

        throw new InvalidOperationException($"no Paxi.Akka.sln above {AppContext.BaseDirectory}");
    }
}
