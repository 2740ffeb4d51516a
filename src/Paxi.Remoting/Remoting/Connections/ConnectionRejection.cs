using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;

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

    /// <summary>The error for a replica of another cluster.</summary>
    /// <param name="pin">Null if this system hosts a replica.</param>
    public static string DescribeMismatch(Address replica, ulong reported, ulong expected, ClusterPin? pin)
    {
        var (ours, theirs) = (DeploymentIdentity.Show(expected), DeploymentIdentity.Show(reported));
        var place = Refused.Line(PeerAt(replica));
        return pin is null
            ? $"{place} has a cluster ID mismatch: it is in cluster {theirs}, and this replica is in cluster {ours}. "
                + "Its messages are ignored. Check the addresses, DNS and data directories of both"
            : $"{place} has a cluster ID mismatch: it is in cluster {theirs}, and this client uses cluster {ours}. "
                + "If the address was reassigned, correct paxi.address. If the cluster was bootstrapped again or "
                + $"restored, {(pin.IsConfigured ? "update paxi.client.cluster-id and " : "")}restart this client";
    }

    public bool Concerns(Address address) => Peer == PeerAt(address);
}
