using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Node.Rest;

/// <summary>How one REST port is protected.</summary>
/// <param name="Tls">Null for plain HTTP.</param>
/// <param name="Refused">Counts and names who is turned away.</param>
internal sealed record RestSecurity(AccessRules Access, TlsFiles? Tls, Refused Refused)
{
    public RestLimits Limits { get; init; } = RestLimits.Default;

    /// <summary>Null when everybody may do everything.</summary>
    public AccessGuard? Guard => Access.IsOn ? new AccessGuard(Access, Refused) : null;

    /// <param name="warn">Takes a line for the log.</param>
    public static RestSecurity Of(PaxiSettings settings, ReplicaAddress self, Action<string> warn) =>
        new(settings.Access, IsHttps(self) ? settings.Tls : null, new Refused("rest", warn));

    /// <summary>Before anything is started or written.</summary>
    /// <exception cref="ConfigurationException">HTTPS without a certificate, or a user's token cannot be read.</exception>
    public static void Check(PaxiSettings settings, IEnumerable<ReplicaAddress> replicas)
    {
        settings.Access.RequireTokens();
        if (settings.Tls is not { HasCertificate: true } && replicas.FirstOrDefault(IsHttps) is { } replica)
        {
            throw new ConfigurationException($"paxi.http-address.\"{replica.Id}\" = {replica.Rest!.GetLeftPart(UriPartial.Authority)} "
                + $"needs paxi.tls.certificate; name one, or write http:// ({settings.Source})");
        }
    }

    private static bool IsHttps(ReplicaAddress replica) => replica.Rest?.Scheme == Uri.UriSchemeHttps;
}
