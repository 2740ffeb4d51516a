using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Node.Cli;

/// <summary>
/// The options for the caller's credentials and its trusted certificate authority. No option takes the token itself,
/// because all users of a machine can see its command lines.
/// </summary>
/// <param name="isForServer">
/// A server ignores the variables of these options, so that it does not start with its operator's certificate.
/// </param>
internal sealed class CredentialOptions(bool isForServer = false)
{
    private const string TokenFileVariable = "PAXI_TOKEN_FILE";
    private const string AuthorityVariable = "PAXI_AUTHORITY";
    private const string CertificateVariable = "PAXI_CERTIFICATE";
    private const string KeyVariable = "PAXI_KEY";

    private readonly Option<string?> _token = FileOption(
        "--token-file", "a file with the access token",
        AccessRules.TokenVariable, isForServer ? null : TokenFileVariable, "paxi.access.token");

    private readonly Option<string?> _authority = FileOption(
        "--authority", "for TLS: the trusted CA certificates, as PEM",
        isForServer ? null : AuthorityVariable, "paxi.tls.authority");

    private readonly Option<string?> _certificate = FileOption(
        "--certificate",
        isForServer
            ? "for TLS: the replica's certificate, as PEM or PKCS#12"
            : "for TLS without a token: the client certificate, as PEM or PKCS#12",
        isForServer ? null : CertificateVariable, "paxi.tls.certificate");

    private readonly Option<string?> _key = FileOption(
        "--key", "for TLS: the private key of the certificate, as PEM",
        isForServer ? null : KeyVariable, "paxi.tls.key");

    public Option[] All => [_token, _authority, _certificate, _key];

    /// <summary>The defaults of these options. An empty variable counts as unset.</summary>
    /// <param name="variable">Returns the value of an environment variable.</param>
    public static SettingsOverrides FromVariables(Func<string, string?> variable)
    {
        return new SettingsOverrides
        {
            TokenFile = Find(AccessRules.TokenVariable) is null ? Find(TokenFileVariable) : null,
            Authority = Find(AuthorityVariable),
            Certificate = Find(CertificateVariable),
            Key = Find(KeyVariable),
        };

        string? Find(string name) => variable(name) is { } value && !string.IsNullOrWhiteSpace(value) ? value : null;
    }

    /// <summary>Returns the defaults with the values of those options that are given.</summary>
    public SettingsOverrides Read(ParseResult parsed, SettingsOverrides defaults) => defaults with
    {
        TokenFile = parsed.GetValue(_token) ?? defaults.TokenFile,
        Authority = parsed.GetValue(_authority) ?? defaults.Authority,
        Certificate = parsed.GetValue(_certificate) ?? defaults.Certificate,

        // The default key belongs to the default certificate.
        Key = parsed.GetValue(_key) ?? (parsed.GetValue(_certificate) is null ? defaults.Key : null),
    };

    private static Option<string?> FileOption(string name, string help, params string?[] defaults) =>
        Inputs.Word(name, "FILE", $"{help} (default: {string.Join(", then ", defaults.OfType<string>())})");
}
