using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Paxi.Actors.Security;

/// <content>Checks this machine's certificate as its peers would.</content>
public sealed partial class TlsFiles
{
    private (TlsCertificates? Files, string? ValidationError) _lastChecked;

    /// <summary>
    /// Reads the files and validates this machine's certificate for server and client use, as a replica with the same
    /// CA would. The certificate stays in use regardless, because peers may trust another CA.
    /// </summary>
    /// <param name="hosts">The host names by which peers reach this machine.</param>
    /// <returns>
    /// A warning to log. Null if nothing is wrong, or if the previous call found the same problem in the same files.
    /// </returns>
    public string? NewOwnWarning(IEnumerable<string> hosts)
    {
        ArgumentNullException.ThrowIfNull(hosts);
        var now = Current();
        var validationError = OwnValidationError(now, hosts);
        lock (_gate)
        {
            var isKnown = ReferenceEquals(_lastChecked.Files, now) && _lastChecked.ValidationError == validationError;
            _lastChecked = (now, validationError);
            return isKnown || validationError is null ? null
                : $"paxi.tls.certificate = {_paths.Certificate}: peers with the same paxi.tls.authority will refuse "
                    + $"this replica: {Refused.Line(validationError)}";
        }
    }

    private static string? OwnValidationError(TlsCertificates now, IEnumerable<string> hosts)
    {
        if (now is not { Own: { } own, Authority: not null })
        {
            return null;
        }

        using var sent = new X509Chain();
        sent.ChainPolicy.ExtraStore.AddRange(own.IntermediateCertificates.ToArray());
        try
        {
            return ValidationError(now, own.TargetCertificate, sent, null) ?? hosts
                .Where(static host => Uri.CheckHostName(host) != UriHostNameType.Unknown)
                .Select(host => ValidationError(now, own.TargetCertificate, sent, host))
                .FirstOrDefault(static one => one is not null);
        }
        catch (Exception fault) when (fault is CryptographicException or ArgumentException)
        {
            return $"its certificate cannot be checked ({fault.Message})";
        }
    }
}
