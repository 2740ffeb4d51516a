using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Node.Cli;

/// <summary>
/// The options for the caller's credentials and its trusted certificate authority. No option takes the token itself,
/// because all users of a machine can see its command lines.
/// </summary>
internal sealed class CredentialOptions
{
    private readonly Option<string?> _token = Inputs.Word(
        "--token-file", "FILE",
        $"a file with the access token (default: {AccessRules.TokenVariable}, then paxi.access.token)");

    private readonly Option<string?> _authority = Inputs.Word(
        "--authority", "FILE", "for TLS: the trusted CA certificates, as PEM (default: paxi.tls.authority)");

    private readonly Option<string?> _certificate = Inputs.Word(
        "--certificate", "FILE", "for TLS: the client certificate, as PEM or PKCS#12 (default: paxi.tls.certificate)");

    private readonly Option<string?> _key = Inputs.Word(
        "--key", "FILE", "for TLS: the private key of the client certificate, as PEM");

    public Option[] All => [_token, _authority, _certificate, _key];

    /// <summary>Adds the values of these options to the overrides.</summary>
    public SettingsOverrides Read(ParseResult parsed, SettingsOverrides others) => others with
    {
        TokenFile = parsed.GetValue(_token),
        Authority = parsed.GetValue(_authority),
        Certificate = parsed.GetValue(_certificate),
        Key = parsed.GetValue(_key),
    };
}
