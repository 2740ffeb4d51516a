using System.Text.RegularExpressions;
using Xunit;

namespace Paxi.Node.Tests.Samples;

/// <summary>What the pages show in C# stands in <c>samples/</c>, which <c>.ci/installed.sh</c> builds elsewhere and runs.</summary>
public sealed partial class ReadmeTests
{
    [Theory]
    [InlineData("README.md")]
    [InlineData("docs/guides/coordination.md")]
    [InlineData("docs/guides/dotnet.md")]
    [InlineData("docs/guides/integrations.md")]
    [InlineData("docs/guides/state-machines.md")]
    public void EveryBlockOfCodeIsInTheSamples(string page)
    {
        var sources = Directory.GetDirectories(Path.Combine(Root(), "samples"))
            .SelectMany(folder => Directory.GetFiles(folder, "*.cs"))
            .Append(Path.Combine(Root(), "tests/Paxi.Protocols.Tests/Samples/FailoverExample.cs"))
            .Select(file => Lines(File.ReadAllText(file))).ToArray();
        var blocks = CodeBlock().Matches(File.ReadAllText(Path.Combine(Root(), page))).Select(match => match.Groups[1].Value).ToArray();
        Assert.NotEmpty(blocks);
        Assert.All(blocks, block => Assert.Contains(sources, source => source.Contains(Lines(block), StringComparison.Ordinal)));
    }

    [GeneratedRegex("```csharp\r?\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    /// <summary>Without indentation, which differs.</summary>
    internal static string Lines(string text) => string.Join('\n', text.ReplaceLineEndings("\n").Split('\n').Select(line => line.Trim()).Where(line => line.Length > 0));

    internal static string Root()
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
