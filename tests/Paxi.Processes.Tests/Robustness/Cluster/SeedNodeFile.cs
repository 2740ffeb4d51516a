namespace Paxi.Processes.Tests.Robustness;

/// <summary>How the servers of a seed find each other.</summary>
internal enum Discovery
{
    /// <summary>A file lists all voters, and a new node uses <c>--join</c>.</summary>
    List,

    /// <summary>Seed nodes. Each server advertises its host name, and gets a new IP address at each restart.</summary>
    SeedsWithNames,

    /// <summary>Seed nodes. Each server advertises its IP address, so a new one is a move.</summary>
    SeedsWithIps,
}

/// <summary>A configuration that is the same on every machine, apart from environment variables.</summary>
internal static class SeedNodeFile
{
    /// <summary>The option with which a move does not wait for every voter.</summary>
    public const string OriginalIsGone = "--original-is-gone";

    public static string Settings(IEnumerable<Machine> seeds) => $$"""
        paxi { id = ${NODE_ID}, http-address = ${NODE_HTTP} }
        akka.remote.dot-netty.tcp { hostname = ${NODE_BIND}, public-hostname = ${NODE_HOST}, port = ${NODE_PORT} }
        akka.cluster.seed-nodes = [{{string.Join(", ", seeds.Select(seed => $"\"akka.tcp://paxi@{seed.Address}\""))}}]
        """;

    public static (string, string)[] Variables(Sandbox sandbox, string id, Machine machine)
    {
        // Only a private network namespace may be listened to on all interfaces.
        var bound = sandbox.Network.Router is null ? machine.Host.Name : "0.0.0.0";
        var advertised = machine.AdvertisedIn(sandbox).Split(':');
        return
        [
            ("NODE_ID", id), ("NODE_BIND", bound), ("NODE_HOST", advertised[0]), ("NODE_PORT", advertised[1]),
            ("NODE_HTTP", $"http://{bound}:{machine.HttpAddress.Split(':')[1]}"),
        ];
    }
}
