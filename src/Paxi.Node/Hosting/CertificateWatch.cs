using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Node.Hosting;

/// <summary>
/// Warns if peers will refuse this node's certificate, or if a certificate expires soon. It uses a timer, because one
/// may expire or be replaced while no connection is made.
/// </summary>
internal static class CertificateWatch
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>Checks now, and then periodically until the timer is disposed of. Returns null without TLS.</summary>
    /// <param name="replicas">The replicas in this process.</param>
    public static Timer? Start(TlsFiles? tls, IEnumerable<ReplicaAddress> replicas, Action<string> warn)
    {
        if (tls is null)
        {
            return null;
        }

        string[] hosts = [.. replicas
            .SelectMany(static replica => new[] { replica.Remote.Host, SecureHost(replica.Rest), SecureHost(replica.Etcd) })
            .OfType<string>().Where(static host => host.Trim('[', ']') is not ("0.0.0.0" or "::")).Distinct()];
        string[] warned = [];
        CheckCertificates(null);
        return new Timer(CheckCertificates, null, Interval, Interval);

        void CheckCertificates(object? state)
        {
            if (tls.NewOwnWarning(hosts) is { } line)
            {
                warn(line);
            }

            var due = ExpiryWarnings(tls.Expiries(), DateTimeOffset.UtcNow);
            foreach (var warning in due.Except(Interlocked.Exchange(ref warned, due)))
            {
                warn(warning);
            }
        }
    }

    /// <summary>At most one for each file. A line counts whole days, so it is new, and logged, once a day.</summary>
    public static string[] ExpiryWarnings(IEnumerable<CertificateExpiry> expiries, DateTimeOffset now) =>
    [
        .. expiries.Where(one => one.WarnAfter <= now).OrderBy(static one => one.NotAfter)
            .DistinctBy(static one => one.Setting)
            .Select(one => $"paxi.tls.{one.Setting}: the certificate {one.Subject} " + (one.NotAfter < now
                ? $"expired at {one.NotAfter:u}; new connections that depend on it fail until it is replaced"
                : $"expires at {one.NotAfter:u}, within {Days(one.NotAfter - now)}; replace it before then")),
    ];

    private static string Days(TimeSpan left) => left.Days == 0 ? "a day" : $"{left.Days + 1} days";

    private static string? SecureHost(Uri? served) => served is { Scheme: "https" } ? served.IdnHost : null;
}
