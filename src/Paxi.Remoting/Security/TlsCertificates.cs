using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Security;

/// <summary>
/// The parsed content of the <see cref="TlsFiles"/> at one time. It is never disposed of, because connections may still
/// use it.
/// </summary>
/// <param name="Own">This machine's certificate with its key and chain; null when none is named.</param>
/// <param name="Authority">
/// The trusted CAs; null for the system's. If it has a root, only its roots are trust anchors, and the others help to
/// build chains. If it has none, each of its intermediate CAs is a trust anchor.
/// </param>
internal sealed record TlsCertificates(SslStreamCertificateContext? Own, X509Certificate2Collection? Authority)
{
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain;

    /// <exception cref="ConfigurationException">A file has the wrong content or is truncated.</exception>
    public static TlsCertificates Parse(TlsPaths paths, TlsContent content) => new(
        paths.Certificate is null ? null : Parsed(
            $"certificate = {paths.Certificate}",
            "a PEM chain whose key is paxi.tls.key, or PKCS#12, with its paxi.tls.password",
            () => CertificateReader.ReadOwn(paths, content)),
        paths.Authority is null ? null : Parsed(
            $"authority = {paths.Authority}", "certificates in PEM format",
            () => CertificateReader.ReadPem(content.Authority)));

    /// <summary>Why a peer's certificate is not trusted, as part of a message, or null if it is trusted.</summary>
    /// <param name="chain">Built with <see cref="Policy"/>.</param>
    /// <param name="errors">What the platform found.</param>
    /// <param name="host">The host that was dialled.</param>
    public string? ValidationError(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, string? host)
    {
        if (certificate is null)
        {
            return "it presented no certificate";
        }

        var status = chain?.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status)
            ?? default;
        var listed = (status & NoRoot) == 0 ? null : FindListedIssuer(chain!);
        if (listed is not null && !Authority!.Any(IsRoot))
        {
            // The platform trusts only roots, but it has checked the rest of the chain. OpenSSL leaves out one thing:
            // the validity period of the last certificate in a chain without a root.
#pragma warning disable RS0030 // Certificates expire in real time.
            var now = DateTime.UtcNow;
#pragma warning restore RS0030
            var isCurrent = listed.NotBefore.ToUniversalTime() <= now && now <= listed.NotAfter.ToUniversalTime();
            status = (status & ~NoRoot) | (isCurrent ? default : X509ChainStatusFlags.NotTimeValid);
            errors &= status == default ? ~SslPolicyErrors.RemoteCertificateChainErrors : errors;
        }

        return errors == SslPolicyErrors.None ? null : $"its certificate {certificate.Subject} " + (
            (status & NoRoot) != 0 && listed is not null
                ? $"was issued by {listed.Subject}, whose root is missing from paxi.tls.authority; add that root, "
                    + "or list no root at all"
            : (status & (NoRoot | X509ChainStatusFlags.NotSignatureValid)) != 0
                ? "was not issued by a CA in paxi.tls.authority"
            : status.HasFlag(X509ChainStatusFlags.NotTimeValid) ? "has expired or is not valid yet"
            : status.HasFlag(X509ChainStatusFlags.NotValidForUsage)
                ? "does not allow this usage: a replica's certificate needs serverAuth and clientAuth"
            : errors == SslPolicyErrors.RemoteCertificateNameMismatch ? $"is not valid for the host {host}"
            : $"is not valid ({status})");
    }

    /// <summary>Nothing is downloaded, because an untrusted certificate could name any URL.</summary>
    public X509ChainPolicy Policy()
    {
        var policy =
            new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (Authority is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(Authority);
        }

        return policy;
    }

    private static T Parsed<T>(string setting, string mayBe, Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (Exception fault) when (fault is CryptographicException or ArgumentException or NotSupportedException)
        {
            throw new ConfigurationException(
                $"paxi.tls.{setting}: {fault.Message.ReplaceLineEndings(" ").TrimEnd('.')}; "
                + $"the file must contain {mayBe}", fault);
        }
    }

    private static bool IsRoot(X509Certificate2 certificate) =>
        certificate.SubjectName.RawData.AsSpan().SequenceEqual(certificate.IssuerName.RawData);

    /// <summary>The first issuer in the chain that is, byte for byte, a CA of <see cref="Authority"/>.</summary>
    private X509Certificate2? FindListedIssuer(X509Chain chain) => chain.ChainElements.Skip(1)
        .Select(element => Authority?.FirstOrDefault(
            listed => listed.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span)))
        .FirstOrDefault(static listed => listed is not null
            && listed.Extensions.OfType<X509BasicConstraintsExtension>().Any(static one => one.CertificateAuthority));
}
