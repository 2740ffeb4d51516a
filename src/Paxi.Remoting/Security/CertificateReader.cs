using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Security;

/// <summary>Reads certificates and keys from the bytes of PEM and PKCS#12 files.</summary>
internal static class CertificateReader
{
    private const string Rsa = "1.2.840.113549.1.1.1";
    private const string EllipticCurve = "1.2.840.10045.2.1";

    /// <exception cref="ConfigurationException">The key is missing, unsupported or another certificate's.</exception>
    /// <exception cref="CryptographicException">The certificate cannot be read.</exception>
    public static SslStreamCertificateContext ReadOwn(TlsPaths paths, TlsContent content)
    {
        var text = Decode(content.Certificate);
        if (!text.Contains("-----BEGIN", StringComparison.Ordinal))
        {
            var all = X509CertificateLoader.LoadPkcs12Collection(content.Certificate, paths.Password);
            var keyed = all.FirstOrDefault(static one => one.HasPrivateKey)
                ?? throw new CryptographicException("it contains no key");
            return SslStreamCertificateContext.Create(keyed, all, offline: true);
        }

        var chain = ReadPem(content.Certificate);
        var own = WithKey(paths, chain[0], paths.Key is null ? text : Decode(content.Key));
        if (OperatingSystem.IsWindows())
        {
            // TLS on Windows cannot use a key that exists only in memory.
            own = X509CertificateLoader.LoadPkcs12(own.Export(X509ContentType.Pkcs12), null);
        }

        return SslStreamCertificateContext.Create(own, chain, offline: true);
    }

    /// <exception cref="CryptographicException">There is no certificate, or one is incomplete.</exception>
    public static X509Certificate2Collection ReadPem(byte[] bytes)
    {
        var (all, text) = (new X509Certificate2Collection(), Decode(bytes));
        all.ImportFromPem(text);
        // ImportFromPem silently skips a truncated certificate.
        return all.Count > 0 && all.Count == text.AsSpan().Count("-----BEGIN CERTIFICATE")
            ? all
            : throw new CryptographicException(
                all.Count == 0 ? "it contains no complete certificate" : "a certificate in it is incomplete");
    }

    /// <summary>Files that were concatenated have a byte-order mark before each part.</summary>
    private static string Decode(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes), detectEncodingFromByteOrderMarks: true);
        return reader.ReadToEnd().Replace('\uFEFF', '\n');
    }

    private static X509Certificate2 WithKey(TlsPaths paths, X509Certificate2 certificate, string key)
    {
        var setting = paths.Key is null ? $"paxi.tls.certificate = {paths.Certificate}" : $"paxi.tls.key = {paths.Key}";
        if (!key.Contains("PRIVATE KEY", StringComparison.Ordinal))
        {
            throw new ConfigurationException(paths.Key is null
                ? $"{setting}: its key is missing; set paxi.tls.key or --key"
                : $"{setting}: it contains no private key in PEM format; convert a DER key with: "
                    + "openssl pkey -inform DER -in OLD -out NEW");
        }

        var isEncrypted = key.Contains("ENCRYPTED PRIVATE KEY", StringComparison.Ordinal);
        try
        {
            return isEncrypted
                ? X509Certificate2.CreateFromEncryptedPem(certificate.ExportCertificatePem(), key, paths.Password)
                : X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
        }
        catch (Exception fault) when (fault is CryptographicException or ArgumentException)
        {
            var reason = WhyUnsupported(certificate, key)
                ?? $"the key in it does not match the certificate {paths.Certificate}, or is incomplete"
                    + (isEncrypted ? ", or paxi.tls.password does not decrypt it" : "");
            throw new ConfigurationException($"{setting}: {reason}", fault);
        }
    }

    private static string? WhyUnsupported(X509Certificate2 certificate, string key)
    {
        if (certificate.PublicKey.Oid is { Value: not (Rsa or EllipticCurve) } algorithm)
        {
            var name = algorithm.Value switch
            {
                "1.3.101.112" => "Ed25519",
                "1.3.101.113" => "Ed448",
                _ => algorithm.FriendlyName ?? algorithm.Value,
            };
            return $"the certificate has a key of type {name}, which is not supported and cannot be converted; "
                + "issue a certificate for an RSA or ECDSA key, for example from: "
                + "openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256";
        }

        return key.Contains("Proc-Type:", StringComparison.Ordinal)
            ? "the key is encrypted in OpenSSL's traditional format, which is not supported; "
                + "convert it with: openssl pkcs8 -topk8 -in OLD -out NEW"
            : key.Contains("OPENSSH PRIVATE KEY", StringComparison.Ordinal)
            ? "the key is in OpenSSH's format, which is not supported; "
                + "convert a copy with: ssh-keygen -p -m PKCS8 -f COPY"
            : null;
    }
}
