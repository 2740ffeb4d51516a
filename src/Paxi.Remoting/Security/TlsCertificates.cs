using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Security;

/// <summary>What the files of <see cref="TlsFiles"/> held at one time. Nothing is disposed: connections may still use it.</summary>
/// <param name="Own">This machine's certificate with its key and chain; null when none is named.</param>
/// <param name="Authority">The roots that are believed; null for the system's.</param>
internal sealed record TlsCertificates(SslStreamCertificateContext? Own, X509Certificate2Collection? Authority)
{
    /// <exception cref="ConfigurationException">A file holds something else, or a part of it.</exception>
    public static TlsCertificates Parse(TlsPaths paths, TlsContent content) => new(
        paths.Certificate is null ? null : Parsed(
            $"certificate = {paths.Certificate}", "a PEM chain whose key is paxi.tls.key, or PKCS#12, with its paxi.tls.password",
            () => ParseOwn(paths, content)),
        paths.Authority is null ? null : Parsed($"authority = {paths.Authority}", "certificates as PEM", () => ParsePem(content.Authority)));

    /// <summary>Why a peer's certificate is not believed, as a part of a line.</summary>
    /// <param name="host">That was dialled.</param>
    public static string Objection(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors, string? host)
    {
        if (certificate is null)
        {
            return "it showed no certificate";
        }

        var status = chain?.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, one) => all | one.Status) ?? default;
        return $"its certificate {certificate.Subject} " + (
            (status & (X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain)) != 0 ? "is not from paxi.tls.authority"
            : status.HasFlag(X509ChainStatusFlags.NotTimeValid) ? "has expired or is not valid yet"
            : status.HasFlag(X509ChainStatusFlags.NotValidForUsage) ? "is not for this use: a replica's needs serverAuth and clientAuth"
            : errors == SslPolicyErrors.RemoteCertificateNameMismatch ? $"does not name {host}"
            : $"is not valid ({status})");
    }

    /// <summary>Nothing is fetched: a stranger's certificate could name any address for that.</summary>
    public X509ChainPolicy Policy()
    {
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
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
            throw new ConfigurationException($"paxi.tls.{setting}: {fault.Message.ReplaceLineEndings(" ").TrimEnd('.')}; it may be {mayBe}", fault);
        }
    }

    private static SslStreamCertificateContext ParseOwn(TlsPaths paths, TlsContent content)
    {
        if (content.Certificate.AsSpan().IndexOf("-----BEGIN"u8) < 0)
        {
            var all = X509CertificateLoader.LoadPkcs12Collection(content.Certificate, paths.Password);
            var keyed = all.FirstOrDefault(static one => one.HasPrivateKey) ?? throw new CryptographicException("it holds no key");
            return SslStreamCertificateContext.Create(keyed, all, offline: true);
        }

        var chain = ParsePem(content.Certificate);
        var text = Encoding.UTF8.GetString(content.Certificate);
        var key = paths.Key is null ? text : Encoding.UTF8.GetString(content.Key);
        var own = WithKey(paths, text, key);
        if (OperatingSystem.IsWindows())
        {
            // Its TLS takes no key that is in memory alone.
            own = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
        }

        return SslStreamCertificateContext.Create(own, chain, offline: true);
    }

    private static X509Certificate2 WithKey(TlsPaths paths, string certificate, string key)
    {
        var setting = paths.Key is null ? $"paxi.tls.certificate = {paths.Certificate}" : $"paxi.tls.key = {paths.Key}";
        if (!key.Contains("PRIVATE KEY", StringComparison.Ordinal))
        {
            throw new ConfigurationException(paths.Key is null
                ? $"{setting}: its key is missing; name it by paxi.tls.key or --key"
                : $"{setting}: it holds no private key as PEM");
        }

        var isEncrypted = key.Contains("ENCRYPTED PRIVATE KEY", StringComparison.Ordinal);
        try
        {
            return isEncrypted
                ? X509Certificate2.CreateFromEncryptedPem(certificate, key, paths.Password)
                : X509Certificate2.CreateFromPem(certificate, key);
        }
        catch (Exception fault) when (fault is CryptographicException or ArgumentException)
        {
            throw new ConfigurationException($"{setting}: the key in it is not that of the certificate {paths.Certificate}, or not whole"
                + (isEncrypted ? ", or paxi.tls.password does not open it" : ""), fault);
        }
    }

    private static X509Certificate2Collection ParsePem(byte[] bytes)
    {
        var all = new X509Certificate2Collection();
        all.ImportFromPem(Encoding.UTF8.GetString(bytes));
        // What is begun and not ended is passed over without a word.
        return all.Count > 0 && all.Count == bytes.AsSpan().Count("-----BEGIN CERTIFICATE"u8)
            ? all
            : throw new CryptographicException(all.Count == 0 ? "it holds no whole certificate" : "a certificate in it is not whole");
    }
}
