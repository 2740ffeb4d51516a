using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Paxi.Actors.Hosting;
using Paxi.Actors.Security;

namespace Paxi.Actors.Tests.Security;

/// <summary>An authority of a test's own, with the certificates that it issues, as files in a directory that goes with it.</summary>
internal sealed class TestAuthority : IDisposable
{
    public const string ClientOnly = "1.3.6.1.5.5.7.3.2";

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-tls").FullName;
    private readonly X509Certificate2 _root;

    public TestAuthority()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={Path.GetFileName(_directory)}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        _root = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-10), DateTimeOffset.UtcNow.AddDays(10));
        File.WriteAllText(Root, _root.ExportCertificatePem());
    }

    public string Root => PathOf("root.pem");

    public static TlsFiles Files(PaxiTlsOptions options) => TlsFiles.Of(options.ToHocon().GetConfig("paxi"))!;

    public string PathOf(string name) => Path.Combine(_directory, name);

    /// <param name="name">The common name.</param>
    /// <param name="host">The address that it names.</param>
    /// <param name="isExpired">Whether its time was over yesterday.</param>
    /// <param name="use">The one that it is for; null for any.</param>
    public PaxiTlsOptions Issue(string name, string host = "127.0.0.1", bool isExpired = false, string? use = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (request, names) = (new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256), new SubjectAlternativeNameBuilder());
        names.AddIpAddress(IPAddress.Parse(host));
        request.CertificateExtensions.Add(names.Build());
        if (use is not null)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(use)], false));
        }

        var serial = Guid.NewGuid();
        using var issued = request.Create(
            _root, DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(isExpired ? -1 : 1), serial.ToByteArray());
        var files = new PaxiTlsOptions { Certificate = PathOf($"{serial}.pem"), Key = PathOf($"{serial}.key"), Authority = Root };
        File.WriteAllText(files.Certificate, issued.ExportCertificatePem());
        File.WriteAllText(files.Key, key.ExportPkcs8PrivateKeyPem());
        return files;
    }

    public PaxiTlsOptions IssuePkcs12(string name, string password)
    {
        var pem = Issue(name);
        using var whole = X509Certificate2.CreateFromPemFile(pem.Certificate!, pem.Key);
        File.WriteAllBytes(pem.Certificate + ".pfx", whole.Export(X509ContentType.Pkcs12, password));
        return new PaxiTlsOptions { Certificate = pem.Certificate + ".pfx", Password = password, Authority = Root };
    }

    public void Dispose()
    {
        _root.Dispose();
        Directory.Delete(_directory, recursive: true);
    }
}
