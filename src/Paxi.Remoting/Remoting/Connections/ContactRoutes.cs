using System.Collections.Immutable;
using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The contact points of a client, and the forwarded ports of the <c>paxi</c> command. An actor system accepts only
/// messages for the address that it announces. To reach one particular replica through a forwarded port, the command
/// therefore gives Akka the announced address, and the transport connects to that port instead. Thread-safe.
/// </summary>
internal sealed class ContactRoutes : IExtension
{
    private volatile ImmutableHashSet<string> _contacts = [];
    private volatile ImmutableDictionary<string, Address> _routes = ImmutableDictionary<string, Address>.Empty;

    /// <summary>The transport sets it when it is created.</summary>
    public HandshakeExchange ProbeAsync { get; set; } = null!;

    /// <summary>Whether a peer has connected to this system, which shows that its address is reachable.</summary>
    public bool WasDialled { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public static ContactRoutes Of(ActorSystem system) => system.WithExtension<ContactRoutes, Provider>();

    /// <summary>Sets the addresses at which a replica may announce another address.</summary>
    public void SetContacts(IEnumerable<Address> contacts) => _contacts = [.. contacts.Select(PeerInfo.NameOf)];

    public bool IsContact(Address address) => _contacts.Contains(PeerInfo.NameOf(address));

    public void SetRoutes(IEnumerable<(Address Announced, Address Contact)> routes) => _routes = routes
        .DistinctBy(static route => PeerInfo.NameOf(route.Announced))
        .ToImmutableDictionary(static route => PeerInfo.NameOf(route.Announced), static route => route.Contact);

    /// <summary>The address to connect to, for whose host the peer's certificate must be valid.</summary>
    public Address To(Address announced) => _routes.GetValueOrDefault(PeerInfo.NameOf(announced), announced);

    private sealed class Provider : ExtensionIdProvider<ContactRoutes>
    {
        public override ContactRoutes CreateExtension(ExtendedActorSystem system) => new();
    }
}

/// <summary>Exchanges one handshake at exactly that address. It returns null for no answer, and never throws.</summary>
internal delegate Task<HandshakeAnswer?> HandshakeExchange(
    Address address, bool sendsToken, CancellationToken cancellation);

/// <summary>What a process says about itself in its handshake.</summary>
/// <param name="Name">The address that it announces, with the transport's scheme.</param>
/// <param name="Uid">The UID of its actor system.</param>
/// <param name="Ids">Its cluster ID; the default value if it denies the caller.</param>
/// <param name="IsDenied">Whether the caller has no permission there.</param>
/// <param name="RoundTrip">The time from the handshake to its answer.</param>
internal sealed record HandshakeAnswer(Address Name, ulong Uid, ProbeAnswer Ids, bool IsDenied, TimeSpan RoundTrip)
{
    public bool IsFrom(Address address) => PeerInfo.NameOf(Name) == PeerInfo.NameOf(address);
}
