using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Upgrade;

/// <summary>The configuration files of three replicas, which the upgrade steps leave as they are.</summary>
/// <param name="layout">
/// Null for seed nodes in three zones, as the README of the previous release sets them up. "listed" for one zone whose
/// file lists all addresses, and relies on the defaults. The name of a release for three zones with such a file, on the
/// data sample of that release, so that the previous release serves below its highest level.
/// </param>
internal sealed class Deployment(string algorithm, string? layout)
{
    public const int Count = 3;

    private const string Listed = "listed";

    /// <summary>Snapshots are frequent, so that a restarted replica receives one from the other build.</summary>
    private const string Snapshots = "snapshot { every-slots = 2000, retain-slots = 200 }";

    public string Algorithm => algorithm;

    public string Name => layout is null ? algorithm : $"{algorithm}:{layout}";

    /// <summary>The archive with the first data, relative to the repository; null for a new cluster.</summary>
    public string? Sample =>
        layout is null or Listed ? null : $"tests/Paxi.Compatibility.Tests/released/{layout}/{algorithm}.tar.gz";

    public ClusterAddresses Addresses { get; } =
        new(FreePorts.Take(2 * Count), zoneSize: layout == Listed ? Count : 1);

    public string ClientFile => Addresses.Configuration($"algorithm = {algorithm}");

    /// <summary>The file with which both releases run.</summary>
    public string FileOf(int index) => layout is not null
        ? Addresses.Configuration($"id = \"{Addresses.Id(index)}\"\nalgorithm = {algorithm}\n{Snapshots}")
        : SeedNodeFile(index);

    private string SeedNodeFile(int index)
    {
        var seeds = Enumerable.Range(0, Count).Select(seed => $"\"{Addresses.Remote(seed)}\"");
        return $$"""
            paxi {
              id = "{{Addresses.Id(index)}}"
              algorithm = {{algorithm}}
              http-address = "{{Addresses.Http(index)}}"
              {{Snapshots}}
            }
            akka {
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{new Uri(Addresses.Remote(index)).Port}} }
              cluster.seed-nodes = [{{string.Join(", ", seeds)}}]
            }
            """;
    }
}
