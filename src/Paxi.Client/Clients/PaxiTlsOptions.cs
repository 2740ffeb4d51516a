using Akka.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Hosting;

/// <summary>
/// The options that correspond to the section <c>paxi.tls</c>. The authority is required. So is the certificate, except
/// in a client that has a token and does not use the application's own Akka.Remote.
/// </summary>
public sealed class PaxiTlsOptions
{
    /// <summary>The file with this process's certificate: a PEM chain, or PKCS#12.</summary>
    public string? Certificate { get; set; }

    /// <summary>
    /// The file with the private key of a PEM certificate, or null if the key is in the certificate's file.
    /// </summary>
    public string? Key { get; set; }

    /// <summary>The password of the PKCS#12 file or of an encrypted key.</summary>
    public string? Password { get; set; }

    /// <summary>
    /// The PEM file with the root certificates (the CA) that the certificates of peers must chain to.
    /// </summary>
    public string? Authority { get; set; }

    /// <summary>Takes each property that is null or empty from the other options.</summary>
    internal PaxiTlsOptions WithFallback(PaxiTlsOptions? other) => new()
    {
        Certificate = string.IsNullOrEmpty(Certificate) ? other?.Certificate : Certificate,
        Key = string.IsNullOrEmpty(Key) ? other?.Key : Key,
        Password = string.IsNullOrEmpty(Password) ? other?.Password : Password,
        Authority = string.IsNullOrEmpty(Authority) ? other?.Authority : Authority,
    };

    /// <summary>Converts the options to a section <c>paxi.tls { … }</c>.</summary>
    internal Config ToHocon() => TlsPaths.ToConfig(Certificate, Key, Password, Authority);
}
