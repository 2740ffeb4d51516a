using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Security;

/// <summary>
/// The files of the section <c>paxi.tls</c>: this machine's certificate, and the authority whose certificates it believes.
/// They are read for every connection, so a new one uses what they hold then. While they hold something that cannot be
/// used, the last that could stays in use. Thread-safe.
/// </summary>
public sealed partial class TlsFiles
{
    private readonly TlsPaths _paths;
    private readonly Lock _gate = new();
    private TlsContent _content;
    private TlsCertificates _certificates;
    private string? _problem;

    private TlsFiles(TlsPaths paths)
    {
        _paths = paths;
        _content = TlsContent.Read(paths);
        _certificates = TlsCertificates.Parse(paths, _content);
    }

    /// <summary>One line when the files have changed to something that cannot be used; once for each such state.</summary>
    public event Action<string>? Unusable;

    /// <summary>Whether this machine has a certificate to show; without one it can only dial.</summary>
    public bool HasCertificate => _paths.Certificate is not null;

    /// <summary>Whether an authority is named. Without one servers are checked against the system's, and clients not at all.</summary>
    public bool HasAuthority => _paths.Authority is not null;

    /// <summary>The section that names these files, as <c>paxi.tls { … }</c>.</summary>
    internal Config Section => _paths.ToConfig();

    /// <summary>Reads the files that a section <c>paxi</c> names; null when it names neither a certificate nor an authority.</summary>
    /// <exception cref="ConfigurationException">A file is missing or holds something else: the one line to show.</exception>
    public static TlsFiles? Of(Config? section) => TlsPaths.Of(section) is { } paths ? new TlsFiles(paths) : null;

    /// <summary>
    /// For one connection that was accepted. Where an authority is named the client is asked for a certificate, and one that
    /// it shows must be valid: after the handshake the peer's certificate is a verified one, or null.
    /// </summary>
    /// <param name="requireClientCertificate">Whether a client that shows none is refused.</param>
    /// <param name="refused">Told why, when the peer's certificate is refused.</param>
    /// <exception cref="ConfigurationException">No certificate is named, or no authority to check the required one against.</exception>
    public SslServerAuthenticationOptions ServerOptions(bool requireClientCertificate, Action<string>? refused = null)
    {
        var now = Current();
        if (now.Own is null || (requireClientCertificate && now.Authority is null))
        {
            throw new ConfigurationException(now.Own is null
                ? "paxi.tls.certificate is not set: who listens with TLS needs a certificate"
                : "paxi.tls.authority is not set: the certificates of peers are checked against it");
        }

        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = now.Own,
            ClientCertificateRequired = now.Authority is not null,
            CertificateChainPolicy = now.Policy(),
            // A session that is taken up again would outlive a change of the files.
            AllowTlsResume = false,
            AllowRenegotiation = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                (certificate is null && !requireClientCertificate)
                || Accepts(now.Objection(certificate, chain, errors, null), refused),
        };
    }

    /// <summary>For one connection that is dialled: the server's certificate must be valid and name that host.</summary>
    /// <param name="host">A name or an address, one of IPv6 with or without brackets.</param>
    /// <param name="refused">Told why, when the peer's certificate is refused.</param>
    public SslClientAuthenticationOptions ClientOptions(string host, Action<string>? refused = null)
    {
        ArgumentNullException.ThrowIfNull(host);
        var now = Current();
        return new SslClientAuthenticationOptions
        {
            TargetHost = host.Trim('[', ']'),
            ClientCertificateContext = now.Own,
            CertificateChainPolicy = now.Policy(),
            AllowTlsResume = false,
            AllowRenegotiation = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                Accepts(now.Objection(certificate, chain, errors, host), refused),
        };
    }

    /// <summary>Reads the files, and lists the own certificate, its intermediate CAs and the trusted CAs.</summary>
    public IReadOnlyList<CertificateExpiry> Expiries()
    {
        var now = Current();
        X509Certificate2[] own = now.Own is { } chain
            ? [chain.TargetCertificate, .. chain.IntermediateCertificates]
            : [];
        return
        [
            .. own.Select(static one => CertificateExpiry.Of("certificate", one)),
            .. (now.Authority ?? []).Select(static one => CertificateExpiry.Of("authority", one)),
        ];
    }

    /// <summary>What the files hold now, or held when they were last usable.</summary>
    /// <param name="say">Told what <see cref="Unusable"/> is.</param>
    internal TlsCertificates Current(Action<string>? say = null)
    {
        string problem;
        TlsCertificates kept;
        lock (_gate)
        {
            try
            {
                var content = TlsContent.Read(_paths);
                if (!content.IsSameAs(_content))
                {
                    // Before it is parsed: what is wrong is not parsed again for every connection.
                    _content = content;
                    _certificates = TlsCertificates.Parse(_paths, content);
                    _problem = null;
                }

                return _certificates;
            }
            catch (ConfigurationException fault)
            {
                if (_problem == fault.Message)
                {
                    return _certificates;
                }

                (_problem, problem, kept) = (fault.Message, fault.Message, _certificates);
            }
        }

        (Unusable + say)?.Invoke($"{problem}; what was read before stays in use");
        return kept;
    }

    private static bool Accepts(string? objection, Action<string>? refused)
    {
        if (objection is not null)
        {
            refused?.Invoke(objection);
        }

        return objection is null;
    }
}
