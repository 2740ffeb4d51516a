using Akka.Actor;

namespace Paxi.Actors.Discovery;

/// <summary>
/// Tells a replica that a node at another address has started with its ID. The node sends the text to the actor
/// <see cref="ClusterInfo.ActorName"/> before it asks that actor whether the ID is taken.
/// </summary>
/// <param name="Node">The address that the starting node advertises.</param>
internal sealed record IdClaim(ReplicaId Id, Address Node)
{
    private const string Keyword = "claim";

    /// <summary>Returns null unless the text is a claim.</summary>
    public static IdClaim? Parse(string text) =>
        text.Split(' ', 3) is [Keyword, var id, var node] && ReplicaId.TryParse(id, out var replica)
        && Contact.FindActorSystem(node) is { } contact
            ? new IdClaim(replica, contact.Remote)
            : null;

    public string ToText() => $"{Keyword} {Id} {Node}";
}
