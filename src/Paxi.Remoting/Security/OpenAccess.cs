using Paxi.Actors.Remoting;

namespace Paxi.Actors.Security;

/// <summary>
/// Who may call a replica that has no users, on any of its ports. Callers on its own machine have every permission.
/// Other callers may use the keys, and they can connect only if <see cref="Exposure"/> has let the replica start.
/// </summary>
internal static class OpenAccess
{
    public const string Setting = "paxi.access.anonymous = [read, write]";

    /// <summary>
    /// With the value <c>read,write</c>, this variable replaces the setting. Unlike the setting, it does not stop the
    /// previous release from starting, and it needs no file.
    /// </summary>
    public const string Variable = "PAXI_ANONYMOUS";

    public const string Refusal = "a replica without users accepts administration only from its own machine; "
        + "run the command there (behind NAT, with --at localhost:PORT), or define users in paxi.access "
        + "(docs/operations/security.md)";

    /// <summary>The permissions of a caller on another machine.</summary>
    public const Permissions OfOtherMachines = Permissions.Read | Permissions.Write | Permissions.Monitor;

    /// <summary>A client on another machine.</summary>
    public static Caller RemoteCaller { get; } = new(Caller.AnonymousName, OfOtherMachines) { Advice = Refusal };

    /// <summary>Whether a value of <see cref="Variable"/> lists the permissions of <see cref="Setting"/>.</summary>
    public static bool IsStatedBy(string? value) =>
        value?.Trim().Trim('[', ']').Split(',', StringSplitOptions.TrimEntries)
            is ["read", "write"] or ["write", "read"];

    /// <summary>Whether a request is accepted only from the replica's own machine.</summary>
    /// <param name="anyOf">The permissions of which the request needs one.</param>
    public static bool IsLocalOnly(this AccessRules rules, Permissions anyOf) =>
        !rules.IsOn && anyOf != Permissions.None && (anyOf & OfOtherMachines) == Permissions.None;
}
