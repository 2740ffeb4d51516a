using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>
/// Decides which peers the transport trusts, from the sections <c>paxi.tls</c> and <c>paxi.access</c>. Thread-safe.
/// </summary>
internal sealed class TrustPolicy
{
    /// <summary>
    /// The key in the transport's section that holds the program's token in Base64. It overrides the token of the
    /// access rules.
    /// </summary>
    public const string TokenKey = "paxi-token";

    /// <summary>The key in the transport's section that names the regular file with a client's token.</summary>
    public const string TokenFileKey = "paxi-token-file";

    private readonly ClusterIds _clusters;
    private readonly string _ownName;
    private readonly HashSet<(string Host, int? Port)> _listed = [];

    /// <summary>In a client, the certificate fingerprints of the replicas that it has dialled.</summary>
    private readonly ConcurrentDictionary<(string Host, int? Port), string> _dialled = new();

    /// <summary>A client reloads no rules, so it reads this file for each connection to follow a rotation.</summary>
    private readonly string? _tokenFile;
    private volatile string? _lastReadToken;

    /// <exception cref="Configuration.ConfigurationException">
    /// One line that says what is wrong with the sections.
    /// </exception>
    public TrustPolicy(ActorSystem system, Config transport)
    {
        var (config, source) = (system.Settings.Config, $"configuration of the actor system {system.Name}");
        var section = config.HasPath("paxi") ? config.GetConfig("paxi") : Config.Empty;
        (_ownName, _clusters) = (system.Name, ClusterIds.Of(system));
        Tls = TlsFiles.Of(section);
        var ofHost = system.Settings.Setup.Get<AccessControl>();
        Access = ofHost.HasValue ? ofHost.Value : new AccessControl(
            section.IsEmpty ? AccessRules.Off : AccessRules.Read(section, source),
            line => Logging.GetLogger(system, typeof(TrustPolicy)).Info("Paxi {0}", line),
            line => Logging.GetLogger(system, typeof(TrustPolicy)).Warning("Paxi: {0}", line))
        {
            FixedToken = transport.GetString(TokenKey) is { Length: > 0 } token
                ? Encoding.ASCII.GetString(Convert.FromBase64String(token))
                : null,
        };
        _tokenFile = transport.GetString(TokenFileKey) is { Length: > 0 } file ? file
            : Rules.IsOn ? null
            : Rules.OwnTokenFile;
        Access.OwnCertificate = () => Tls?.Current().Own?.TargetCertificate;
        AnswersWhereAsked = config.GetBoolean("akka.remote.use-passive-connections", true);

        // The key is missing in an application's own actor system, which must be able to accept connections.
        TlsFiles.RequireBothSides(Tls, source, isClientWithToken: transport.GetString(TokenKey) is { Length: > 0 });
        if (Rules.IsOn && !AnswersWhereAsked)
        {
            throw new Configuration.ConfigurationException(
                "paxi.access needs akka.remote.use-passive-connections = on, "
                + $"because a replica does not open connections to clients ({source})");
        }

        var addresses = section.HasPath("address") ? section.GetValue("address").GetObject() : null;
        foreach (var value in addresses?.Items.Values.ToArray() ?? [])
        {
            if (value.IsString() && value.GetString() is { } text && Address.TryParse(text, out var address))
            {
                _listed.Add((address.Host, address.Port));
            }
        }
    }

    public TlsFiles? Tls { get; }

    public AccessControl Access { get; }

    public AccessRules Rules => Access.Rules;

    public string? Token => _lastReadToken ?? Access.FixedToken ?? Rules.OwnToken;

    /// <summary>
    /// Whether an inbound TLS peer may present a token in place of a certificate. Without users, the certificate is the
    /// only protection. A client may have the replicas' users in its file, but does not serve them.
    /// </summary>
    public bool AcceptsTokenAlone => Rules.IsOn && !IsClient;

    private bool AnswersWhereAsked { get; }

    private bool IsClient => _ownName == ActorNames.ClientSystem;

    /// <summary>Whether this token admits a TLS peer without a certificate. Such a peer is never anonymous.</summary>
    public bool AcceptsAlone(string? token) =>
        AcceptsTokenAlone && !string.IsNullOrEmpty(token) && Rules.Identify(token, null) is not null;

    /// <summary>
    /// Whether an inbound peer is restricted to client messages. If credentials are in use, Paxi's own client always
    /// is, regardless of its permissions. It is then never dialled, so it needs no server certificate and no open port.
    /// </summary>
    public bool IsCaller(Caller caller, AkkaHandshake handshake) => !caller.May(Permissions.Replicate)
        || (IsOwnClient(handshake) && (Tls is not null || Rules.IsOn || handshake.Cookie.Length > 0));

    /// <summary>Whether an inbound peer is Paxi's own client, and gets its replies on the same connection.</summary>
    public bool IsOwnClient(AkkaHandshake handshake) =>
        handshake.Origin.System == ActorNames.ClientSystem && AnswersWhereAsked;

    /// <summary>
    /// Whether this system only ever replies to an inbound peer, and so never has to dial it. An application that
    /// embeds a replica may have its own messages for another application, and members of an Akka cluster, which all
    /// have the same system name, dial each other.
    /// </summary>
    public bool OnlyRepliesTo(Address claimed) => AnswersWhereAsked && !MayHostReplica(claimed)
        && (_clusters.IsNode || claimed.System is ActorNames.ClientSystem or ActorNames.JoinSystem);

    /// <summary>
    /// Whether an inbound connection may be accepted at all. A client may not know the access rules, and would send its
    /// commands to any peer that claims a replica's address. Only Akka's DotNetty transport dials a client, and it must
    /// present the certificate that the client saw at that address.
    /// </summary>
    public bool Takes(Address claimed, X509Certificate2? certificate) => !IsClient || (Tls is null && Token is null)
        || (certificate is not null
            && _dialled.GetValueOrDefault((claimed.Host, claimed.Port)) == Fingerprint(certificate));

    /// <summary>
    /// The identity of the peer at a dialled address, and the token to present to it. The identity is null if the peer
    /// impersonates a replica.
    /// </summary>
    public (Caller? Caller, string? Token) Dialled(Address address, X509Certificate2? certificate)
    {
        // Callers cannot introduce addresses, so this one came from the configuration, the application or a replica.
        var isReplicas = MayHostReplica(address);
        var caller = Rules.Identify(null, certificate)!;
        NoteCertificate(address, certificate);
        if (_tokenFile is not null && AccessSection.FindToken(_tokenFile) is { } token)
        {
            _lastReadToken = token;
        }

        // A replica that authenticates by token presents none when it is dialled, so it is trusted for its address.
        return !isReplicas ? (caller, null)
            : caller.May(Permissions.Replicate) ? (caller, Token)
            : caller.Name == Caller.AnonymousName && !ReplicasUseCertificates()
                ? (caller with { Permissions = Permissions.All }, Token)
            : (null, null);
    }

    /// <summary>Records the certificate of a dialled replica for <see cref="Takes"/>.</summary>
    public void NoteCertificate(Address address, X509Certificate2? certificate)
    {
        if (IsClient && certificate is not null)
        {
            _dialled[(address.Host, address.Port)] = Fingerprint(certificate);
        }
    }

    /// <summary>Whether the address is listed or learned, or has the name of a replica's actor system.</summary>
    public bool MayHostReplica(Address address) => address.System == PaxiSettings.SystemName
        || address.System == _ownName || _listed.Contains((address.Host, address.Port))
        || _clusters.FindPin(address) is not null;

    private static string Fingerprint(X509Certificate2 certificate) =>
        certificate.GetCertHashString(System.Security.Cryptography.HashAlgorithmName.SHA256);

    private bool ReplicasUseCertificates() =>
        Access.OwnCertificate() is { } own && Rules.Identify(null, own)!.May(Permissions.Replicate);
}
