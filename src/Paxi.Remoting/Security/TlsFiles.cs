using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Security;

/// <summary>
/// The files of the section <c>paxi.tls</c>: this machine's certificate, and the certificate authority (CA) that it
/// trusts. They are read for every new connection, so they can be rotated without a restart. While they are unusable,
/// the last usable content stays in effect. Thread-safe.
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

    /// <summary>Raised with a message when the files have become unusable, once for each distinct problem.</summary>
    public event Action<string>? Unusable;

    /// <summary>Whether this machine has a certificate. Without one it can only make outbound connections.</summary>
    public bool HasCertificate => _paths.Certificate is not null;

    /// <summary>
    /// Whether a CA is configured. Without one, servers are checked against the system's CAs, and clients are not
    /// checked.
    /// </summary>
    public bool HasAuthority => _paths.Authority is not null;

    /// <summary>The section that names these files, as <c>paxi.tls { … }</c>.</summary>
    internal Config Section => _paths.ToConfig();

    /// <summary>
    /// Reads the files that a section <c>paxi</c> names; null when it names neither a certificate nor an authority.
    /// </summary>
    /// <exception cref="ConfigurationException">
    /// A file is missing or has the wrong content. The message is one line for the user.
    /// </exception>
    public static TlsFiles? Of(Config? section) => TlsPaths.Of(section) is { } paths ? new TlsFiles(paths) : null;

    /// <summary>
    /// The options for one inbound connection. If a CA is configured, the client is asked for a certificate, and any
    /// that it presents must be valid. After the handshake the peer's certificate is therefore either verified or null.
    /// </summary>
    /// <param name="requireClientCertificate">Whether to reject a client without a certificate.</param>
    /// <param name="refused">Called with the reason if the peer's certificate is rejected.</param>
    /// <exception cref="ConfigurationException">
    /// No certificate is named, or no authority to check the required one against.
    /// </exception>
    public SslServerAuthenticationOptions ServerOptions(bool requireClientCertificate, Action<string>? refused = null)
    {
        var now = Current();
        if (now.Own is null || (requireClientCertificate && now.Authority is null))
        {
            throw new ConfigurationException(now.Own is null
                ? "paxi.tls.certificate is not set: a TLS listener needs a certificate"
                : "paxi.tls.authority is not set: it is needed to verify the certificates of peers");
        }

        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = now.Own,
            ClientCertificateRequired = now.Authority is not null,
            CertificateChainPolicy = now.Policy(),
            // A resumed session would outlive a change of the files.
            AllowTlsResume = false,
            AllowRenegotiation = false,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                (certificate is null && !requireClientCertificate)
                || Accepts(now.ValidationError(certificate, chain, errors, null), refused),
        };
    }

    /// <summary>
    /// The options for one outbound connection. The server's certificate must be valid and name the host.
    /// </summary>
    /// <param name="host">A host name or an IP address. An IPv6 address may have brackets.</param>
    /// <param name="refused">Called with the reason if the peer's certificate is rejected.</param>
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
                Accepts(now.ValidationError(certificate, chain, errors, host), refused),
        };
    }

    /// <summary>Reads the files, and lists the own certificate, its intermediate CAs and the trusted CAs.</summary>
    internal IReadOnlyList<CertificateExpiry> Expiries()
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

    /// <summary>The current certificates, or the last usable ones if the files are invalid.</summary>
    /// <param name="log">Receives the same message as <see cref="Unusable"/>.</param>
    internal TlsCertificates Current(Action<string>? log = null)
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
                    // Stored before parsing, so that invalid content is not parsed again for every connection.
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

        (Unusable + log)?.Invoke($"{problem}; the previously loaded files remain in use");
        return kept;
    }

    private static bool Accepts(string? validationError, Action<string>? refused)
    {
        if (validationError is not null)
        {
            refused?.Invoke(validationError);
        }

        return validationError is null;
    }
}
