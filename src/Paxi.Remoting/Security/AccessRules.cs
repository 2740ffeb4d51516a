using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Configuration;
using Paxi.Actors.Store;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Security;

/// <summary>
/// The users and permissions of this machine, from the section <c>paxi.access</c>. Only the SHA-256 hashes of the
/// users' tokens are kept. It is immutable and thread-safe.
/// </summary>
internal sealed class AccessRules
{
    /// <summary>The environment variable with this process's token. It overrides the configuration.</summary>
    public const string TokenVariable = "PAXI_TOKEN";

    /// <summary>The maximum length of a token, which consists of visible ASCII characters.</summary>
    public const int MaxTokenLength = 1024;

    private readonly ImmutableArray<AccessUser> _users;

    internal AccessRules(ImmutableArray<AccessUser> users, Permissions anonymous, string? ownToken)
    {
        _users = users;
        Anonymous = new Caller(Caller.AnonymousName, users.IsEmpty ? Permissions.All : anonymous);
        OwnToken = ownToken;
    }

    /// <summary>No access control: every caller has all permissions, and this process has no token.</summary>
    public static AccessRules Off { get; } = new([], Permissions.All, null);

    /// <summary>Whether any users are defined. If not, <see cref="OpenAccess"/> applies.</summary>
    public bool IsOn => !_users.IsEmpty;

    /// <summary>The caller that presents neither a token nor a user's certificate.</summary>
    public Caller Anonymous { get; }

    /// <summary>
    /// The token with which this process authenticates to replicas, or null. It is a secret, so never print it.
    /// </summary>
    public string? OwnToken { get; }

    /// <summary>The full path of the regular file that <see cref="OwnToken"/> came from, or null.</summary>
    internal string? OwnTokenFile { get; init; }

    /// <summary>Whether the configuration gives callers without credentials a permission.</summary>
    internal bool StatesAnonymous { get; init; }

    /// <summary>Whether the configuration has <see cref="ClearText.Setting"/>.</summary>
    internal bool AllowsClearText { get; init; }

    /// <summary>Whether etcd's <c>MemberList</c> needs no login.</summary>
    internal bool OpensMemberList { get; init; }

    /// <summary>Reads the files of these rules again. It throws a <see cref="ConfigurationException"/>.</summary>
    internal Func<AccessRules>? ReadAgain { get; init; }

    /// <summary>The names of the sources that <see cref="ReadAgain"/> cannot read again, such as pipes.</summary>
    internal IReadOnlyList<string> ReadOnce { get; init; } = [];

    /// <summary>The users that have a certificate, in the order in which they are matched.</summary>
    internal IEnumerable<string> CertificateOrder =>
        _users.Where(static user => !user.Certificates.IsEmpty).Select(static user => user.Caller.Name);

    internal bool AdmitsReplicas => _users.Any(static user => user.Caller.May(Permissions.Replicate));

    /// <summary>
    /// Reads the rules from a section <c>paxi</c>, the files that it names, and <see cref="TokenVariable"/>.
    /// </summary>
    /// <param name="section">The content of <c>paxi</c>, with or without its defaults.</param>
    /// <param name="source">Where it came from, for messages.</param>
    /// <exception cref="ConfigurationException">The section is invalid. The message never contains a token.</exception>
    public static AccessRules Read(Config section, string source) =>
        new AccessSection(section, source).Read(null, Environment.GetEnvironmentVariable(TokenVariable));

    /// <summary>
    /// Checks that all users' token files could be read. A replica calls it before it listens. Until then an unreadable
    /// <c>token-file</c> is no error, because a client may use the replicas' configuration without access to other
    /// users' tokens.
    /// </summary>
    /// <exception cref="ConfigurationException">A token file could not be read.</exception>
    public void RequireTokens()
    {
        if (_users.FirstOrDefault(static user => user.Fault is not null) is { Fault: { } fault })
        {
            throw new ConfigurationException(fault);
        }
    }

    /// <summary>
    /// Authenticates a caller by its token or, if it has none, by its certificate. Tokens are compared in constant
    /// time.
    /// </summary>
    /// <param name="token">Null or empty for none.</param>
    /// <param name="verifiedCertificate">
    /// A certificate that the CA has signed and whose key the caller holds, or null.
    /// </param>
    /// <returns>
    /// The caller. Null for an unknown token, and <see cref="Anonymous"/> for a certificate that belongs to no user.
    /// </returns>
    public Caller? Identify(string? token, X509Certificate2? verifiedCertificate) =>
        Identify(Credential.Of(token, verifiedCertificate));

    internal Caller? Identify(Credential credential) =>
        !IsOn ? Anonymous
        : !string.IsNullOrEmpty(credential.Token) ? ByToken(credential.Token)
        : credential.Names is { } names ? ByCertificate(names)
        : Anonymous;

    /// <summary>The token for the login of an etcd client; null if the name or password is wrong.</summary>
    internal string? LogIn(string name, string password) =>
        new[] { password, TokenOfPassword(name, password) }.FirstOrDefault(token => ByToken(token)?.Name == name);

    /// <summary>
    /// A hash of the users, tokens and permissions. Only the order of users with certificates affects it. Passwords
    /// could be guessed from it, so only replicas may see it.
    /// </summary>
    internal ulong SecretHash() => BinaryPrimitives.ReadUInt64LittleEndian(Digest(string.Join('\n', _users
        .Select(static user => user.Describe()).Order(StringComparer.Ordinal)
        .Append($"{Anonymous.Permissions} {OpensMemberList} {string.Join(',', CertificateOrder)}"))));

    /// <summary>Unlike the password, this is unique to the user and fits into a header.</summary>
    internal static string TokenOfPassword(string name, string password) =>
        Convert.ToHexString(Digest($"{name}\n{password}"));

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
            foreach (var known in user.Digests)
            {
                found = CryptographicOperations.FixedTimeEquals(known, digest) ? user.Caller : found;
            }
        }

        return found;
    }

    private Caller ByCertificate(HashSet<string> names) =>
        _users.FirstOrDefault(user => user.Certificates.Any(names.Contains))?.Caller ?? Anonymous;
}

/// <summary>An entry of <c>paxi.access.users</c>.</summary>
/// <param name="Caller">The user's name and permissions.</param>
/// <param name="Digests">The hashes of the user's tokens.</param>
/// <param name="Certificates">Common names and DNS names.</param>
/// <param name="Fault">Why its token could not be read.</param>
internal sealed record AccessUser(
    Caller Caller, ImmutableArray<byte[]> Digests, ImmutableArray<string> Certificates, string? Fault)
{
    /// <summary>The same text for equivalent entries.</summary>
    public string Describe() => string.Join(
        ';', Caller.Name, Caller.Permissions.ToString(), Sorted(Digests.Select(Convert.ToHexString)),
        Sorted(Certificates.Select(static name => name.ToUpperInvariant())),
        Bounds(Caller.Keys.Readable), Bounds(Caller.Keys.Writable));

    private static string Bounds(RangeSet keys) => Sorted(keys.Ranges.Select(static range =>
        $"{Convert.ToHexString(range.Start.Span)}-{Convert.ToHexString(range.End.Span)}"));

    private static string Sorted(IEnumerable<string> items) =>
        string.Join(',', items.Distinct().Order(StringComparer.Ordinal));
}
