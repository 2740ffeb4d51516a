using System.Net;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Security;

/// <content>The same files for Akka's own transport.</content>
public sealed partial class TlsFiles
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    private static readonly ConditionalWeakTable<DotNettySslSetup, TlsFiles> s_setups = [];

    /// <summary>Whether a setup is a result of <see cref="ForAkkasTransport"/>.</summary>
    internal static bool HasCreated(DotNettySslSetup setup) => s_setups.TryGetValue(setup, out _);

    /// <summary>
    /// The setup for an actor system on Akka's DotNetty transport with <c>enable-ssl = on</c>. As on Paxi's transport,
    /// peers are checked against the current content of the CA file. This machine's certificate is fixed, because Akka
    /// cannot replace it while it runs.
    /// </summary>
    /// <exception cref="ConfigurationException">The certificate or the authority is not named.</exception>
    public DotNettySslSetup ForAkkasTransport()
    {
        RequireBothSides(this, "paxi.tls");
        Refused? refused = null;
        var setup = new DotNettySslSetup(
            Current().Own!.TargetCertificate, suppressValidation: false, requireMutualAuthentication: true, IsValid);
        s_setups.Add(setup, this);
        return setup;

        bool IsValid(
            X509Certificate2? certificate, X509Chain? sent, string peer, SslPolicyErrors errors, ILoggingAdapter log)
        {
            // Akka identifies an outbound peer by its address, and an inbound peer by its endpoint.
            var host = peer.Contains("://", StringComparison.Ordinal) ? Address.Parse(peer).Host : null;
            if (ValidationError(Current(line => log.Warning("{0}", line)), certificate, sent, host)
                is not { } validationError)
            {
                return true;
            }

            LazyInitializer
                .EnsureInitialized(ref refused, () => new Refused(Refused.RemotePort, line => log.Warning("{0}", line)))
                .Report(host ?? HostOf(peer), validationError);
            return false;
        }
    }

    /// <summary>Checks that each side of an Akka.Remote connection can authenticate the other.</summary>
    /// <param name="isClientWithToken">
    /// Whether the actor system only dials replicas, on Paxi's transport and with a token. It needs no certificate.
    /// </param>
    /// <exception cref="ConfigurationException">TLS is on, and a file that is needed is not named.</exception>
    internal static void RequireBothSides(TlsFiles? tls, string source, bool isClientWithToken = false)
    {
        if (tls is { HasAuthority: false })
        {
            throw new ConfigurationException("paxi.tls.authority is not set: Akka.Remote needs a CA to verify the "
                + $"other side; on the command line, pass --authority ({source})");
        }

        if (tls is { HasCertificate: false } && !isClientWithToken)
        {
            throw new ConfigurationException("paxi.tls.certificate is not set: a client needs a token or a "
                + "certificate, and a replica, DotNetty and an application's own Akka.Remote need a certificate; "
                + $"on the command line, pass --token-file, or --certificate and --key ({source})");
        }
    }

    private static string HostOf(string peer) => !IPEndPoint.TryParse(peer, out var end) ? peer
        : (end.Address.IsIPv4MappedToIPv6 ? end.Address.MapToIPv4() : end.Address).ToString();

    /// <summary>Why a certificate is invalid, or null if it is valid.</summary>
    /// <param name="now">The current certificates, including the CA.</param>
    /// <param name="certificate">The peer's certificate.</param>
    /// <param name="sent">A chain with the other certificates that the peer sent.</param>
    /// <param name="host">The host that was dialled, or null for an inbound connection.</param>
    private static string? ValidationError(
        TlsCertificates now, X509Certificate2? certificate, X509Chain? sent, string? host)
    {
        using var chain = new X509Chain { ChainPolicy = now.Policy() };
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(host is null ? ClientUse : ServerUse));
        chain.ChainPolicy.ExtraStore.AddRange(sent?.ChainPolicy.ExtraStore ?? []);
        var errors = certificate is null ? SslPolicyErrors.RemoteCertificateNotAvailable
            : chain.Build(certificate) ? SslPolicyErrors.None
            : SslPolicyErrors.RemoteCertificateChainErrors;
        if (host is not null && certificate?.MatchesHostname(host.Trim('[', ']')) == false)
        {
            errors |= SslPolicyErrors.RemoteCertificateNameMismatch;
        }

        return now.ValidationError(certificate, chain, errors, host);
    }
}
