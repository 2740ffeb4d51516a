using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Paxi.Actors.Security;

/// <summary>A caller's token or certificate names, kept to identify it again when the rules change.</summary>
/// <param name="Token">Null or empty for none. It takes precedence over the certificate.</param>
/// <param name="Names">The names in a verified certificate; null for none.</param>
internal readonly record struct Credential(string? Token, HashSet<string>? Names = null)
{
    private const string CommonName = "2.5.4.3";

    public static Credential Of(string? token, X509Certificate2? verified) =>
        string.IsNullOrEmpty(token) ? new(null, verified is null ? null : NamesOf(verified)) : new(token);

    /// <summary>Omits the token.</summary>
    public override string ToString() => nameof(Credential);

    /// <summary>
    /// GetNameInfo is not used, because without a common name it falls back to an organizational unit or a mail
    /// address.
    /// </summary>
    private static HashSet<string> NamesOf(X509Certificate2 certificate)
    {
        try
        {
            var common = certificate.SubjectName.EnumerateRelativeDistinguishedNames()
                .Where(static part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName)
                .Select(static part => part.GetSingleElementValue()).OfType<string>();
            var alternative = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                .SelectMany(static names => names.EnumerateDnsNames());
            return new HashSet<string>(common.Concat(alternative), StringComparer.OrdinalIgnoreCase);
        }
        catch (CryptographicException)
        {
            return [];
        }
    }
}
