using Paxi.Remoting.Configuration;

namespace Paxi.Node.Hosting;

/// <summary>Where the user gave the values of a joining node, so that a message names what to change.</summary>
/// <param name="Addresses">Where all of the node's own addresses were given.</param>
internal sealed record JoinSource(string Contacts, string Id, string Address, string With, string Addresses)
{
    public static JoinSource CommandLine { get; } =
        new("--join", "--id", "--address", "--with", "--address, --http-address");

    /// <summary>As in Akka.Cluster, a node waits for its seed nodes until it is stopped.</summary>
    public bool HasSeedNodes => Contacts == NodeFile.SeedsKey;

    public static JoinSource OfFile(string path, string contacts) =>
        new(contacts, "the ID", "this node's address", "paxi.join-with", path);
}
