using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A channel is a client's address for whichever replica answers at a contact point, such as a load balancer. It has
/// the contact point's host and port, so it can lead nowhere else. Akka keeps one connection for each address, so the
/// channels of a contact point are numbered: <c>akka.tcp://paxi-channel-NUMBER-SYSTEM@HOST:PORT</c>.
/// </summary>
internal static class ContactChannel
{
    private const string Prefix = "paxi-channel-";

    /// <param name="system">The name of the replicas' actor system.</param>
    public static Address At(Address contact, int number, string system) =>
        contact.WithSystem(FormattableString.Invariant($"{Prefix}{number}-{system}"));

    public static bool IsOne(Address address) => address.System.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>The name of the actor system behind a channel or any other address.</summary>
    public static string SystemOf(Address address) =>
        IsOne(address) ? address.System[(address.System.IndexOf('-', Prefix.Length) + 1)..] : address.System;
}
