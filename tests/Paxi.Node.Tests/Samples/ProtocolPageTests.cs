using System.Text.RegularExpressions;
using Paxi.Protocols;
using Xunit;

namespace Paxi.Node.Tests.Samples;

/// <summary>Each protocol's page says where to start reading its code.</summary>
public sealed partial class ProtocolPageTests
{
    public static TheoryData<string> Names => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void ThePageNamesMethodsThatExist(string protocol)
    {
        var docs = Path.Combine(ReadmeTests.Root(), "docs", "protocols");
        var paragraph = Directory.GetFiles(docs, "*.md")
            .SelectMany(static page => File.ReadAllText(page).ReplaceLineEndings("\n").Split("\n\n"))
            .SingleOrDefault(text => Opening().Match(text).Value.Contains($"`{protocol}`", StringComparison.Ordinal));
        var places = Place().Matches(paragraph ?? "");
        Assert.True(
            places.Count > 0,
            $"No page has \"To read the algorithm of `{protocol}`, start at `Method` in [`File.cs`](path)\"");

        var file = "";
        foreach (Match place in places)
        {
            file = place.Groups["path"].Success ? place.Groups["path"].Value : file;
            var method = place.Groups["method"].Value;
            var isDeclared = Regex.IsMatch(
                File.ReadAllText(Path.Combine(docs, file)),
                $@"^ +(public|protected|internal|private) [^=\n]* {method}\(", RegexOptions.Multiline);
            Assert.True(isDeclared, $"The page of {protocol} names the method {method}, which {file} does not declare");
        }
    }

    [GeneratedRegex("^To read the algorithm of .*?, start at")]
    private static partial Regex Opening();

    [GeneratedRegex(@"`(?<method>\w+)`\s+in\s+(\[[^\]]+\]\((?<path>[^)]+\.cs)\)|the\s+same\s+file)")]
    private static partial Regex Place();
}
