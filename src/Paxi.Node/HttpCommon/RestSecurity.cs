using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;
using Paxi.Node.Budgets;

namespace Paxi.Node.HttpCommon;

/// <summary>The security settings of one REST or etcd port.</summary>
/// <param name="Tls">Null for plain HTTP.</param>
/// <param name="Refused">Counts and logs the refused callers.</param>
internal sealed record RestSecurity(AccessControl Access, TlsFiles? Tls, Refused Refused)
{
    public RestLimits Limits { get; init; } = RestLimits.Default;

    public ConnectionBudget Budget { get; private init; } = ConnectionBudget.Unlimited;

    public NodeMemory Memory { get; private init; } = new(HeapScale.Unlimited);

    /// <summary>Null if access control is off.</summary>
    public AccessGuard? Guard => Access.IsOn ? new AccessGuard(Access, Refused) : null;

    /// <param name="warn">Takes a line for the log.</param>
    public static RestSecurity Of(
        PaxiSettings settings, AccessControl access, ReplicaAddress self, Action<string> warn) =>
        new(access, IsHttps(self.Rest) ? settings.Tls : null, new Refused("rest", warn));

    /// <inheritdoc cref="Of"/>
    public static RestSecurity OfEtcd(
        PaxiSettings settings, AccessControl access, ReplicaAddress self, Action<string> warn) =>
        new(access, IsHttps(self.Etcd) ? settings.Tls : null, new Refused("etcd", warn));

    /// <summary>Applies the process's budget, which unauthenticated connections must not be able to use up.</summary>
    public RestSecurity Within(ConnectionBudget budget, NodeMemory memory) => this with
    {
        Budget = budget,
        Memory = memory,
        Limits = Limits with { MaxUnauthenticated = Math.Min(Limits.MaxUnauthenticated, budget.MaxClients / 4) },
    };

    /// <summary>Validates the settings before anything is started or written.</summary>
    /// <exception cref="ConfigurationException">
    /// HTTPS without a certificate, or a user's token cannot be read.
    /// </exception>
    public static void Check(PaxiSettings settings, IEnumerable<ReplicaAddress> replicas)
    {
        settings.Access.RequireTokens();
        foreach (var replica in replicas)
        {
            RequireCertificate(settings, "http-address", replica, replica.Rest);
            RequireCertificate(settings, "etcd-address", replica, replica.Etcd);
        }
    }

    private static void RequireCertificate(PaxiSettings settings, string key, ReplicaAddress replica, Uri? served)
    {
        if (IsHttps(served) && settings.Tls is not { HasCertificate: true })
        {
            throw new ConfigurationException(
                $"paxi.{key}.\"{replica.Id}\" = {served!.GetLeftPart(UriPartial.Authority)} needs "
                + $"paxi.tls.certificate; set it, or use http:// ({settings.Source})");
        }
    }

    private static bool IsHttps(Uri? served) => served?.Scheme == Uri.UriSchemeHttps;
}
