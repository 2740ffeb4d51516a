using System.Text.Json.Nodes;
using Xunit;

namespace Paxi.Architecture.Tests;

/// <summary>What a project depends on, directly or through others, as NuGet has resolved it.</summary>
public sealed class ProjectTests
{
    [Theory]
    [InlineData("Paxi.Core", "")]
    [InlineData("Paxi.KeyValue", "Core")]
    [InlineData("Paxi.Remoting", "Core")]
    [InlineData("Paxi.Client", "Core Remoting")]
    [InlineData("Paxi.Caching", "Client Core Remoting")]
    [InlineData("Paxi.Configuration", "Client Core Remoting")]
    [InlineData("Paxi.Coordination", "Client Core Remoting")]
    [InlineData("Paxi.DistributedLock", "Client Core Remoting")]
    [InlineData("Paxi.Persistence", "Client Core Remoting")]
    [InlineData("Paxi.Actors", "Client Core KeyValue Remoting")]
    [InlineData("Paxi.Protocols", "Actors Client Core KeyValue Remoting")]
    [InlineData("Paxi.Simulation", "Actors Client Core KeyValue Remoting")]
    public void A_layer_uses_only_the_layers_below_it(string project, string layers) =>
        Assert.Equal(layers, string.Join(' ', Dependencies(project)
            .Where(static name => name.StartsWith("Paxi.", StringComparison.Ordinal))
            .Select(static name => name["Paxi.".Length..])));

    [Theory]
    [InlineData("Paxi.Client", "RocksDB")]
    [InlineData("Paxi.Client", "Akka.Cluster")]
    [InlineData("Paxi.TestKit", "CsvHelper")]
    [InlineData("Paxi.Node", "xunit")]
    [InlineData("Paxi.Node", "TestKit")]
    [InlineData("Paxi.Bench", "xunit")]
    public void A_package_does_not_bring_what_it_has_no_use_for(string project, string unwanted)
    {
        var dependencies = Dependencies(project);
        Assert.Contains("Akka", dependencies);
        Assert.DoesNotContain(dependencies, name => name.Contains(unwanted, StringComparison.OrdinalIgnoreCase));
    }

    [Theory]
    [InlineData("Paxi.Core", "Akka")]
    [InlineData("Paxi.Remoting", "Akka.Remote")]
    [InlineData("Paxi.Actors", "Akka.Cluster")]
    public void A_library_accepts_the_Akka_version_of_the_releases_but_not_the_next_minor(string project, string akka)
    {
        var framework = Assert.Single(Assets(project)["project"]!["frameworks"]!.AsObject()).Value!;
        Assert.Equal("[1.5.73, 1.6.0)", (string?)framework["dependencies"]![akka]!["version"]);
    }

    private static JsonNode Assets(string project) =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(SourceProject.Folder(project), "obj", "project.assets.json")))!;

    private static List<string> Dependencies(string project)
    {
        var libraries = Assets(project)["libraries"]!.AsObject();
        return [.. libraries.Select(static library => library.Key.Split('/')[0]).Order(StringComparer.Ordinal)];
    }
}
