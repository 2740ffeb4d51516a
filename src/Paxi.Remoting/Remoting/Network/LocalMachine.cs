using System.Net;
using System.Net.NetworkInformation;
using Akka.Actor;

namespace Paxi.Actors.Remoting;

/// <summary>Recognizes the callers on the machine of this process.</summary>
internal static class LocalMachine
{
    /// <summary>Whether the sender of a message is in this process, or announces a host of this machine.</summary>
    /// <param name="own">The address of the receiving actor system.</param>
    public static bool Has(IActorRef sender, Address own)
    {
        // A remote message without a sender would appear to be local.
        if (sender.IsNobody() || sender is DeadLetterActorRef)
        {
            return false;
        }

        return sender.Path.Address.Host is not { } host || Has(host, own.Host);
    }

    /// <summary>Names are never resolved, because that would block, and would let a DNS server decide.</summary>
    /// <param name="ownHost">The host name or address that this process advertises.</param>
    public static bool Has(string host, string? ownHost) =>
        host.Equals(ownHost, StringComparison.OrdinalIgnoreCase)
        || host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && Has(address));

    public static bool Has(IPAddress address)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        if (IPAddress.IsLoopback(plain))
        {
            return true;
        }

        try
        {
            // The addresses can change, and requests are rare, so nothing is cached.
            return NetworkInterface.GetAllNetworkInterfaces()
                .SelectMany(static one => one.GetIPProperties().UnicastAddresses)
                .Any(own => own.Address.Equals(plain));
        }
        catch (NetworkInformationException)
        {
            // A sandbox may hide the interfaces. Only loopback then counts as local.
            return false;
        }
    }
}
