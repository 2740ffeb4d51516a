using Akka.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Hosting;

/// <summary>
/// The section <c>paxi.tls</c> as options. On Akka.Remote both the certificate and the authority are needed.
/// </summary>
public sealed class PaxiTlsOptions
{
    /// <summary>The file with what this process shows: a PEM chain, or PKCS#12.</summary>
    public string? Certificate { get; set; }

    /// <summary>The file with the key of a PEM certificate; null where it stands in the same one.</summary>
    public string? Key { get; set; }

    /// <summary>Of the PKCS#12 file or of an encrypted key.</summary>
    public string? Password { get; set; }

    /// <summary>The PEM file with the root certificates from which those of peers must come.</summary>
    public string? Authority { get; set; }

    /// <summary>As <c>paxi.tls { … }</c>.</summary>
    internal Config ToHocon() => TlsPaths.ToConfig(Certificate, Key, Password, Authority);
}
