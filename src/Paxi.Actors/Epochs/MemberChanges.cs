using System.Net;
using System.Net.NetworkInformation;
using Akka.Actor;
using Akka.Configuration;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Epochs;

/// <summary>Who may ask for another set of voters: that replicas are replaced, join, leave or are removed.</summary>
public enum MemberChangeAccess
{
    /// <summary>Nobody.</summary>
    Off,

    /// <summary>Whoever asks from the machine of the replica that is asked.</summary>
    Local,

    /// <summary>Everybody who reaches the replica.</summary>
    On,
}

/// <summary>
/// The setting <c>paxi.epochs.changes</c>, and who is let through by it. It keeps mistakes and strangers' requests
/// away, and is no authentication: the host in an address of Akka is the asker's own word, and a proxy on the replica's
/// machine makes all that it passes on local, unless it adds a forwarding header.
/// </summary>
public static class MemberChanges
{
    /// <param name="paxi">The section <c>paxi</c>. With <c>admin = on</c> everybody may change the members, whatever
    /// <c>epochs.changes</c> says.</param>
    /// <exception cref="ConfigurationException">It is neither off, local nor on.</exception>
    public static MemberChangeAccess Read(Config paxi)
    {
        ArgumentNullException.ThrowIfNull(paxi);
        if (paxi.GetBoolean("admin", false))
        {
            return MemberChangeAccess.On;
        }

        return paxi.GetString("epochs.changes", "local") switch
        {
            "off" => MemberChangeAccess.Off,
            "local" => MemberChangeAccess.Local,
            "on" => MemberChangeAccess.On,
            var word => throw new ConfigurationException($"paxi.epochs.changes = {word}: it must be off, local or on"),
        };
    }

    /// <summary>Whether somebody at the other end of a connection may change the members.</summary>
    /// <param name="access">By <see cref="Read"/>.</param>
    /// <param name="asker">The connection's remote address; null when it is not known, which is no local one.</param>
    public static bool Allows(this MemberChangeAccess access, IPAddress? asker) =>
        access == MemberChangeAccess.On
        || (access == MemberChangeAccess.Local && asker is not null && IsOfThisMachine(asker));

    /// <summary>Whether an actor may change the members.</summary>
    /// <param name="access">By <see cref="Read"/>.</param>
    /// <param name="host">
    /// The host in the address of the asking actor; null for an actor of this process. A message from elsewhere that
    /// names no sender arrives with a local one, Akka's dead letters: whoever calls this refuses those first.
    /// </param>
    /// <param name="ownHost">The host by which the replica itself is known to others.</param>
    public static bool Allows(this MemberChangeAccess access, string? host, string? ownHost) =>
        access == MemberChangeAccess.On
        || (access == MemberChangeAccess.Local && (host is null || IsOfThisMachine(host, ownHost)));

    /// <summary>The line for somebody who was not let through: what would have to be written where.</summary>
    public static string Refusal(this MemberChangeAccess access) => access == MemberChangeAccess.Off
        ? "changes of the members are switched off here; set paxi.epochs.changes = local or on to allow them"
        : "membership changes are accepted only from this replica's own machine; run the command there, "
            + "or set paxi.epochs.changes = on";

    /// <summary>
    /// Whether a replica accepts this request. A joining node asks from its own machine, so additions are accepted from
    /// anywhere unless changes are off.
    /// </summary>
    /// <param name="own">The address of the replica.</param>
    internal static bool Permits(this MemberChangeAccess access, object change, IActorRef sender, Address own) =>
        access == MemberChangeAccess.On
        || (access == MemberChangeAccess.Local && change is ChangeMembers { Remove.Count: 0 })
        || (!sender.IsNobody() && sender is not DeadLetterActorRef
            && access.Allows(sender.Path.Address.Host, own.Host));

    /// <summary>Names are compared and never looked up: that would wait for a network, and let whoever answers for it
    /// decide.</summary>
    private static bool IsOfThisMachine(string host, string? ownHost) =>
        host.Equals(ownHost, StringComparison.OrdinalIgnoreCase)
        || host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IsOfThisMachine(address));

    private static bool IsOfThisMachine(IPAddress address)
    {
        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        if (IPAddress.IsLoopback(plain))
        {
            return true;
        }

        try
        {
            // Asked each time, since they come and go; changes are rare.
            return NetworkInterface.GetAllNetworkInterfaces()
                .SelectMany(static one => one.GetIPProperties().UnicastAddresses)
                .Any(own => own.Address.Equals(plain));
        }
        catch (NetworkInformationException)
        {
            // A sandbox that does not show them: then only loopback is known to be here.
            return false;
        }
    }
}
