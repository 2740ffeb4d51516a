namespace Paxi.Tests;

/// <summary>The IDs and addresses of the replicas that a test starts, by their index from 0.</summary>
/// <param name="ports">The Akka.Remote ports of all replicas, followed by their HTTP ports.</param>
/// <param name="zoneSize">The replicas fill one zone after another.</param>
internal sealed class ClusterAddresses(int[] ports, int zoneSize = int.MaxValue, string host = "127.0.0.1")
{
    public string Id(int index) => $"{(index / zoneSize) + 1}.{(index % zoneSize) + 1}";

    public string Remote(int index) => $"akka.tcp://paxi@{host}:{ports[index]}";

    public string Http(int index) => $"http://{host}:{ports[(ports.Length / 2) + index]}";

    /// <summary>The HOCON section <c>paxi</c>, with the settings and the addresses.</summary>
    /// <param name="count">How many replicas it lists; null for all.</param>
    public string Configuration(string settings, int? count = null)
    {
        var addresses = Enumerable.Range(0, count ?? (ports.Length / 2)).Select(index =>
            $" address.\"{Id(index)}\" = \"{Remote(index)}\"\n http-address.\"{Id(index)}\" = \"{Http(index)}\"\n");
        return $"paxi {{\n{settings}\n{string.Concat(addresses)}}}\n";
    }
}
