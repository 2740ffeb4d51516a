using System.Text.Json.Nodes;
using System.Xml.Linq;
using Xunit;

namespace Paxi.Compatibility.Tests;

/// <summary>The names that users install, and the version that a build gives itself.</summary>
public sealed class PackageTests
{
    [Fact]
    public void Packages_tools_and_templates_remain() =>
        Released.AssertKept("packages.txt", [.. Package.All().SelectMany(Describe)]);

    [Fact]
    public void A_build_has_a_higher_version_than_every_release()
    {
        var next = XDocument.Parse(Read("src/Directory.Build.props")).Descendants("MinVerMinimumMajorMinor").Single();
        var numbers = Released.Names.Where(static name => Version.TryParse(name, out _));
        Assert.All(numbers, number => Assert.True(Version.Parse($"{next.Value}.0") > Version.Parse(number),
            $"{number} is released. Raise MinVerMinimumMajorMinor in src/Directory.Build.props."));
    }

    [Theory]
    [InlineData(".ci/released.sh")]
    [InlineData("CHANGELOG.md")]
    public void CI_and_the_changelog_name_the_previous_release(string file) =>
        Assert.Contains(Released.Previous, Read(file), StringComparison.Ordinal);

    private static string Read(string path) => File.ReadAllText(Path.Combine(Released.Repository, path));

    private static IEnumerable<string> Describe(Package package) => package switch
    {
        { Command: { } command } => [$"{package.Id}: tool {command}"],
        { Assembly: { } assembly } => [$"{package.Id}: library {assembly}"],
        _ => Directory.GetFiles(package.Folder, "template.json", SearchOption.AllDirectories)
            .SelectMany(DescribeTemplate).Select(line => $"{package.Id}: {line}"),
    };

    private static IEnumerable<string> DescribeTemplate(string file)
    {
        var template = JsonNode.Parse(File.ReadAllText(file))!;
        var name = $"template {template["shortName"]}";
        return
        [
            $"{name}, identity {template["identity"]}",
            $"{name} --name, default {template["defaultName"]}",
            .. template["symbols"]!.AsObject().Where(static symbol => (string?)symbol.Value!["type"] == "parameter")
                .Select(symbol => $"{name} --{symbol.Key}, default {symbol.Value!["defaultValue"]}"),
        ];
    }
}
