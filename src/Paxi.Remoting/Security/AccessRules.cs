using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Security;

/// <summary>
/// Who may do what on this machine: the section <c>paxi.access</c>. Of the users' tokens it keeps the SHA-256 alone.
/// It never changes, so any thread may use it.
/// </summary>
public sealed class AccessRules
{
    /// <summary>The variable of the environment that holds the own token; it goes in front of the configuration.</summary>
    public const string TokenVariable = "PAXI_TOKEN";

    /// <summary>Of a token, in characters; they are visible ASCII.</summary>
    public const int MaxTokenLength = 1024;

    private const string CommonName = "2.5.4.3";

    private readonly ImmutableArray<AccessUser> _users;

    internal AccessRules(ImmutableArray<AccessUser> users, Rights anonymous, string? ownToken)
    {
        _users = users;
        Anonymous = new Caller(Caller.AnonymousName, users.IsEmpty ? Rights.All : anonymous);
        OwnToken = ownToken;
    }

    /// <summary>Everybody may do everything, and there is no token to show.</summary>
    public static AccessRules Off { get; } = new([], Rights.All, null);

    /// <summary>Whether users are named. If not, everybody may do everything.</summary>
    public bool IsOn => !_users.IsEmpty;

    /// <summary>Whoever shows neither a token nor the certificate of a user.</summary>
    public Caller Anonymous { get; }

    /// <summary>What this process shows to replicas; null when it has none. A secret: never print it.</summary>
    public string? OwnToken { get; }

    /// <summary>From a section <c>paxi</c>, the files that it names and <see cref="TokenVariable"/>.</summary>
    /// <param name="section">The content of <c>paxi</c>, with or without its defaults.</param>
    /// <param name="source">Where it came from, for messages.</param>
    /// <exception cref="ConfigurationException">The one line to print; it holds no token.</exception>
    public static AccessRules Read(Config section, string source) =>
        new AccessSection(section, source).Read(null, Environment.GetEnvironmentVariable(TokenVariable));

    /// <summary>
    /// For a replica before it listens. A client may use the replicas' file without being able to read the tokens of
    /// others, so a user's <c>token-file</c> that cannot be read is no error until here; that user is nobody.
    /// </summary>
    /// <exception cref="ConfigurationException">The one line to print.</exception>
    public void RequireTokens()
    {
        if (_users.FirstOrDefault(static user => user.Fault is not null) is { Fault: { } fault })
        {
            throw new ConfigurationException(fault);
        }
    }

    /// <summary>A token decides where there is one, else the certificate. The time it takes tells nothing of a token.</summary>
    /// <param name="token">Null or empty for none.</param>
    /// <param name="verifiedCertificate">One that the authority vouches for and whose key the caller has; null for none.</param>
    /// <returns>Null for a token that nobody has; <see cref="Anonymous"/> for a certificate that is no user's.</returns>
    public Caller? Identify(string? token, X509Certificate2? verifiedCertificate) =>
        !IsOn ? Anonymous
        : !string.IsNullOrEmpty(token) ? ByToken(token)
        : verifiedCertificate is null ? Anonymous
        : ByCertificate(verifiedCertificate);

    internal static byte[] Digest(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));

    private Caller? ByToken(string token)
    {
        if (token.Length > MaxTokenLength)
        {
            return null;
        }

        var digest = Digest(token);
        Caller? found = null;
        foreach (var user in _users)
        {
            if (user.Digest is { } known && CryptographicOperations.FixedTimeEquals(known, digest))
            {
                found = user.Caller;
            }
        }

        return found;
    }

    private Caller ByCertificate(X509Certificate2 certificate)
    {
        var names = NamesOf(certificate);
        return _users.FirstOrDefault(user => user.Certificates.Any(names.Contains))?.Caller ?? Anonymous;
    }

    /// <summary>Not by GetNameInfo, which takes a unit or a mail address for the name where there is no common one.</summary>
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

/// <summary>An entry of <c>paxi.access.users</c>.</summary>
/// <param name="Caller">Who it is.</param>
/// <param name="Digest">Of its token; null when it has none.</param>
/// <param name="Certificates">Common names and DNS names.</param>
/// <param name="Fault">Why its token could not be read.</param>
internal sealed record AccessUser(Caller Caller, byte[]? Digest, ImmutableArray<string> Certificates, string? Fault);
