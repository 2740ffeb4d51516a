using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>The reason why either side has rejected an outbound connection.</summary>
/// <param name="Peer">The peer's <c>HOST:PORT</c>; null if the reason does not concern a single peer.</param>
/// <param name="Message">One line for the user.</param>
internal sealed record ConnectionRejection(string? Peer, string Message)
{
    /// <summary>The message for a caller that prints the peer's address itself.</summary>
    public string Detail => Peer is not null && Message.StartsWith(Peer, StringComparison.Ordinal)
        ? Message[Peer.Length..].TrimStart()
        : Message;

    public static string PeerAt(Address address) => FormattableString.Invariant($"{address.Host}:{address.Port}");

    public bool Concerns(Address address) => Peer == PeerAt(address);
}
