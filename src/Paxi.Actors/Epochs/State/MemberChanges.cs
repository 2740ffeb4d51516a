using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Epochs;

/// <summary>Specifies who may request a membership change, which adds, replaces or removes voters.</summary>
internal enum MemberChangeAccess
{
    /// <summary>All requests are refused.</summary>
    Off,

    /// <summary>Only requests from the replica's own machine are accepted.</summary>
    Local,

    /// <summary>Requests from any machine are accepted.</summary>
    On,
}

/// <summary>
/// Reads and enforces the setting <c>paxi.epochs.changes</c>. It guards against mistakes and stray requests, but is not
/// authentication: a sender chooses the host in its own Akka address, and a proxy on the replica's machine makes every
/// request look local, unless it adds a forwarding header.
/// </summary>
internal static class MemberChanges
{
    private const string Key = "epochs.changes";
    private const string Auto = "auto";

    /// <summary>Returns who may request a change at each moment. A reload of the users can change that.</summary>
    /// <param name="paxi">The section <c>paxi</c>.</param>
    /// <param name="control">The rules by which the port checks permissions; null if it checks none.</param>
    public static Func<MemberChangeAccess> Follow(Config paxi, AccessControl? control)
    {
        var configured = Read(paxi);
        var followsUsers = paxi.GetString(Key, Auto) == Auto;
        return () => followsUsers && control is { AuthenticatesOperators: true } ? MemberChangeAccess.On : configured;
    }

    /// <summary>Returns who may request a change if no users are defined.</summary>
    /// <param name="paxi">The section <c>paxi</c>. Its <c>admin = on</c> implies <c>epochs.changes = on</c>.</param>
    /// <exception cref="ConfigurationException">The setting is not auto, off, local or on.</exception>
    public static MemberChangeAccess Read(Config paxi)
    {
        ArgumentNullException.ThrowIfNull(paxi);
        if (paxi.GetBoolean("admin", false))
        {
            return MemberChangeAccess.On;
        }

        return paxi.GetString(Key, Auto) switch
        {
            "off" => MemberChangeAccess.Off,
            "local" or Auto => MemberChangeAccess.Local,
            "on" => MemberChangeAccess.On,
            var word => throw new ConfigurationException($"paxi.{Key} = {word}: it must be auto, off, local or on"),
        };
    }

    /// <summary>Whether the client of a connection may change the members.</summary>
    /// <param name="access">The result of <see cref="Follow"/>.</param>
    /// <param name="asker">The connection's remote address; null if it is unknown, which counts as remote.</param>
    public static bool Allows(this MemberChangeAccess access, IPAddress? asker) =>
        access == MemberChangeAccess.On
        || (access == MemberChangeAccess.Local && asker is not null && LocalMachine.Has(asker));

    /// <summary>Whether an actor may change the members.</summary>
    /// <param name="access">The result of <see cref="Follow"/>.</param>
    /// <param name="host">
    /// The host in the sender's address; null for an actor of this process. A remote message without a sender appears
    /// to come from Akka's local dead letters, so the caller must refuse such messages first.
    /// </param>
    /// <param name="ownHost">The host name or address that the replica advertises.</param>
    public static bool Allows(this MemberChangeAccess access, string? host, string? ownHost) =>
        access == MemberChangeAccess.On
        || (access == MemberChangeAccess.Local && (host is null || LocalMachine.Has(host, ownHost)));

    /// <summary>The error message for a refused request, which names the setting to change.</summary>
    public static string Refusal(this MemberChangeAccess access) => access == MemberChangeAccess.Off
        ? "changes of the members are switched off here; set paxi.epochs.changes = local or on to allow them"
        : "membership changes are accepted only from this replica's own machine; run the command there, "
            + "or set paxi.epochs.changes = on";

    /// <summary>
    /// Whether a replica accepts this request. A joining node asks from its own machine, so additions are accepted from
    /// anywhere unless changes are off.
    /// </summary>
    /// <param name="own">The address of the replica.</param>
    internal static bool Permits(this MemberChangeAccess access, object change, IActorRef sender, Address own)
    {
        if (access == MemberChangeAccess.On)
        {
            return true;
        }

        if (access == MemberChangeAccess.Local && change is ChangeMembers { Remove.Count: 0 })
        {
            return true;
        }

        return access == MemberChangeAccess.Local && LocalMachine.Has(sender, own);
    }
}
