using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Node.Hosting;

/// <summary>Warns of an own certificate that peers will refuse. By a timer: one may expire or be replaced while no connection is made.</summary>
internal static class CertificateWatch
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>Looks at once, and then until the timer is disposed of; null without TLS.</summary>
    /// <param name="replicas">Those that run here.</param>
    public static Timer? Start(TlsFiles? tls, IEnumerable<ReplicaAddress> replicas, Action<string> warn)
    {
        if (tls is null)
        {
            return null;
        }

        string[] hosts = [.. replicas
            .SelectMany(static replica => new[] { replica.Remote.Host, SecureHost(replica.Rest), SecureHost(replica.Etcd) })
            .OfType<string>().Where(static host => host.Trim('[', ']') is not ("0.0.0.0" or "::")).Distinct()];
        Look(null);
        return new Timer(Look, null, Interval, Interval);

        void Look(object? state)
        {
            if (tls.NewOwnWarning(hosts) is { } line)
            {
                warn(line);
            }
        }
    }

    private static string? SecureHost(Uri? served) => served is { Scheme: "https" } ? served.IdnHost : null;
}
