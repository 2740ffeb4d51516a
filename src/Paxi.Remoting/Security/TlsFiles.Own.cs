using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Paxi.Actors.Security;

/// <content>The own certificate as peers see it.</content>
public sealed partial class TlsFiles
{
    private (TlsCertificates? Files, string? Objection) _judged;

    /// <summary>
    /// Reads the files, and judges the own certificate as a replica with the same authority would: as a server's and as a client's.
    /// It stays in use whatever is found, since peers may believe another authority.
    /// </summary>
    /// <param name="hosts">At which this machine is dialled.</param>
    /// <returns>The line to log; null when nothing is wrong, or the call before has found the same in the same files.</returns>
    public string? NewOwnWarning(IEnumerable<string> hosts)
    {
        ArgumentNullException.ThrowIfNull(hosts);
        var now = Current();
        var objection = OwnObjection(now, hosts);
        lock (_gate)
        {
            var isKnown = ReferenceEquals(_judged.Files, now) && _judged.Objection == objection;
            _judged = (now, objection);
            return isKnown || objection is null ? null
                : $"paxi.tls.certificate = {_paths.Certificate}: peers with this authority will refuse this replica: {Refused.Line(objection)}";
        }
    }

    private static string? OwnObjection(TlsCertificates now, IEnumerable<string> hosts)
    {
        if (now is not { Own: { } own, Authority: not null })
        {
            return null;
        }

        using var sent = new X509Chain();
        sent.ChainPolicy.ExtraStore.AddRange(own.IntermediateCertificates.ToArray());
        try
        {
            return Objection(now, own.TargetCertificate, sent, null) ?? hosts
                .Where(static host => Uri.CheckHostName(host) != UriHostNameType.Unknown)
                .Select(host => Objection(now, own.TargetCertificate, sent, host)).FirstOrDefault(static one => one is not null);
        }
        catch (Exception fault) when (fault is CryptographicException or ArgumentException)
        {
            return $"its certificate cannot be checked ({fault.Message})";
        }
    }
}
