using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Upgrade;

/// <summary>The configuration files of three replicas, which the upgrade steps leave as they are.</summary>
/// <param name="isListed">
/// True for one zone whose file lists all addresses, and relies on the defaults. False for seed nodes in three zones,
/// as the README of the previous release sets them up.
/// </param>
internal sealed class Deployment(string algorithm, bool isListed)
{
    public const int Count = 3;

    /// <summary>Snapshots are frequent, so that a restarted replica receives one from the other build.</summary>
    private const string Snapshots = "snapshot { every-slots = 2000, retain-slots = 200 }";

    public string Algorithm => algorithm;

    public string Name => isListed ? $"{algorithm}:listed" : algorithm;

    public ClusterAddresses Addresses { get; } = new(FreePorts.Take(2 * Count), zoneSize: isListed ? Count : 1);

    public string ClientFile => Addresses.Configuration($"algorithm = {algorithm}");

    /// <summary>The file with which both releases run.</summary>
    public string FileOf(int index) => isListed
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
