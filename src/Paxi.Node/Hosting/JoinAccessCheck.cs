using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Security;
using Paxi.Node.Discovery;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Hosting;

/// <summary>
/// Stops a node without users before it joins a cluster that has them. A replica denies an unknown token if and
/// only if it has users.
/// </summary>
internal static class JoinAccessCheck
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <param name="option">Where the contacts were given, for the message.</param>
    /// <param name="contacts">Replicas that have just accepted this node's own credentials.</param>
    /// <exception cref="ConfigurationException">The cluster has users, but the settings have none.</exception>
    public static async Task RunAsync(
        PaxiSettings settings, string option, ImmutableArray<Contact> contacts, CancellationToken cancellation)
    {
        // A cluster with users itself refuses a replica that has no credentials.
        if (!settings.Access.IsOn && (settings.Access.OwnToken is not null || settings.Tls is not null)
            && await DeniesUnknownTokenAsync(settings, contacts, cancellation))
        {
            throw new ConfigurationException($"{option} {string.Join(',', contacts)}: the cluster has access control, "
                + "but this replica has no users and would give every caller full access; start it with the "
                + "cluster's section paxi.access (--config FILE)");
        }
    }

    private static async Task<bool> DeniesUnknownTokenAsync(
        PaxiSettings settings, ImmutableArray<Contact> contacts, CancellationToken cancellation)
    {
        var unknown = MachineSettings.Of(settings with { Access = new AccessRules([], Permissions.All, "join-check") });
        try
        {
            await new DiscoveryClient("--join", contacts, Timeout, unknown).AskAsync(cancellation);
            return false;
        }
        catch (Exception fault) when (fault is NoAnswerException or ConfigurationException)
        {
            // Embedded replicas provide no configuration, but can be joined.
            return fault is DeniedException;
        }
    }
}
