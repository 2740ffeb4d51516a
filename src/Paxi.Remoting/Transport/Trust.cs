using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>Whom the transport of an actor system believes, by the sections <c>paxi.tls</c> and <c>paxi.access</c>. Thread-safe.</summary>
internal sealed class Trust
{
    /// <summary>In the transport's section, as Base64: the token that a program has found. It goes in front of the rules' own.</summary>
    public const string TokenKey = "paxi-token";

    private readonly string _ownName;
    private readonly HashSet<(string Host, int? Port)> _listed = [];

    /// <summary>Of a client: the certificates of the replicas that it has dialled.</summary>
    private readonly ConcurrentDictionary<(string Host, int? Port), string> _dialled = new();

    /// <exception cref="Configuration.ConfigurationException">One line that says what is wrong with the sections.</exception>
    public Trust(ActorSystem system, Config transport)
    {
        var (config, source) = (system.Settings.Config, $"configuration of the actor system {system.Name}");
        var section = config.HasPath("paxi") ? config.GetConfig("paxi") : Config.Empty;
        _ownName = system.Name;
        Tls = TlsFiles.Of(section);
        Rules = section.IsEmpty ? AccessRules.Off : AccessRules.Read(section, source);
        Token = transport.GetString(TokenKey) is { Length: > 0 } token ? Encoding.ASCII.GetString(Convert.FromBase64String(token)) : Rules.OwnToken;
        AnswersWhereAsked = config.GetBoolean("akka.remote.use-passive-connections", true);
        TlsFiles.RequireBothSides(Tls, source);
        if (Rules.IsOn && !AnswersWhereAsked)
        {
            throw new Configuration.ConfigurationException(
                $"paxi.access needs akka.remote.use-passive-connections = on: a replica dials no client ({source})");
        }

        foreach (var value in (section.HasPath("address") ? section.GetValue("address").GetObject()?.Items.Values.ToArray() : null) ?? [])
        {
            if (value.IsString() && value.GetString() is { } text && Address.TryParse(text, out var address))
            {
                _listed.Add((address.Host, address.Port));
            }
        }
    }

    public TlsFiles? Tls { get; }

    public AccessRules Rules { get; }

    public string? Token { get; }

    private bool AnswersWhereAsked { get; }

    private bool IsClient => _ownName == ActorNames.ClientSystem;

    /// <summary>
    /// Whether a peer that has dialled is held to what clients send. Paxi's own client is wherever there is a credential, whatever
    /// its rights: it is not dialled then, so its certificate need not be a server's, and it need take no connections.
    /// </summary>
    public bool IsCaller(Caller caller, AkkaHandshake handshake) => !caller.May(Rights.Replicate)
        || (handshake.Origin.System == ActorNames.ClientSystem && AnswersWhereAsked && (Tls is not null || Rules.IsOn || handshake.Cookie.Length > 0));

    /// <summary>
    /// Whether a connection may be taken at all. A client need not know the rules, and would send its commands to whoever claims a
    /// replica's address. Only Akka's own transport dials it, with the certificate that was seen there.
    /// </summary>
    public bool Takes(Address claimed, X509Certificate2? certificate) => !IsClient || (Tls is null && Token is null)
        || (certificate is not null && _dialled.GetValueOrDefault((claimed.Host, claimed.Port)) == Fingerprint(certificate));

    /// <summary>Who answers at an address that was dialled, and the token that it is shown. Nobody, where it stands in for a replica.</summary>
    public (Caller? Caller, string? Token) Dialled(Address address, X509Certificate2? certificate)
    {
        // No caller brings an address into the system, so these come from the configuration, the application or replicas.
        var isReplicas = address.System == PaxiSettings.SystemName || address.System == _ownName || _listed.Contains((address.Host, address.Port));
        var caller = Rules.Identify(null, certificate)!;
        if (IsClient && certificate is not null)
        {
            _dialled[(address.Host, address.Port)] = Fingerprint(certificate);
        }

        // Replicas that are known by their tokens show none when they are dialled: the address speaks for them.
        return !isReplicas ? (caller, null)
            : caller.May(Rights.Replicate) ? (caller, Token)
            : caller == Rules.Anonymous && !AreReplicasCertified() ? (caller with { Rights = Rights.All }, Token)
            : (null, null);
    }

    private static string Fingerprint(X509Certificate2 certificate) =>
        certificate.GetCertHashString(System.Security.Cryptography.HashAlgorithmName.SHA256);

    private bool AreReplicasCertified() => Tls?.Current().Own?.TargetCertificate is { } own && Rules.Identify(null, own)!.May(Rights.Replicate);
}
