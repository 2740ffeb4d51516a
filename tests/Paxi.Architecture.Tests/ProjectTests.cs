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
    [InlineData("Paxi.Node", "xunit")]
    [InlineData("Paxi.Node", "TestKit")]
    [InlineData("Paxi.Bench", "xunit")]
    public void A_package_does_not_bring_what_it_has_no_use_for(string project, string unwanted)
    {
        var dependencies = Dependencies(project);
        Assert.Contains("Akka", dependencies);
        Assert.DoesNotContain(dependencies, name => name.Contains(unwanted, StringComparison.OrdinalIgnoreCase));
    }

    private static List<string> Dependencies(string project)
    {
        var assets = File.ReadAllText(Path.Combine(SourceProject.Folder(project), "obj", "project.assets.json"));
        var libraries = JsonNode.Parse(assets)!["libraries"]!.AsObject();
        return [.. libraries.Select(static library => library.Key.Split('/')[0]).Order(StringComparer.Ordinal)];
    }
}
