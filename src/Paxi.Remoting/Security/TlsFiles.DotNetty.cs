using System.Net;
using System.Net.Security;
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

    /// <summary>
    /// For an actor system on Akka's own transport with <c>enable-ssl = on</c>. Peers are checked as on Paxi's, against the
    /// authority as its file is at that time. The own certificate stays what it is now: Akka takes no other while it runs.
    /// </summary>
    /// <exception cref="ConfigurationException">The certificate or the authority is not named.</exception>
    public DotNettySslSetup ForAkkasTransport()
    {
        RequireBothSides(this, "paxi.tls");
        Refused? refused = null;
        return new DotNettySslSetup(Current().Own!.TargetCertificate, suppressValidation: false, requireMutualAuthentication: true, IsValid);

        bool IsValid(X509Certificate2? certificate, X509Chain? sent, string peer, SslPolicyErrors errors, ILoggingAdapter log)
        {
            // Akka names whom it dials by its address, and who has dialled by its end of the connection.
            var host = peer.Contains("://", StringComparison.Ordinal) ? Address.Parse(peer).Host : null;
            if (Objection(Current(line => log.Warning("{0}", line)), certificate, sent, host) is not { } objection)
            {
                return true;
            }

            LazyInitializer.EnsureInitialized(ref refused, () => new Refused(Refused.RemotePort, line => log.Warning("{0}", line)))
                .Report(host ?? HostOf(peer), objection);
            return false;
        }
    }

    /// <exception cref="ConfigurationException">TLS is on, and one of the two files is not named.</exception>
    internal static void RequireBothSides(TlsFiles? tls, string source)
    {
        if (tls is { HasCertificate: false } or { HasAuthority: false })
        {
            throw new ConfigurationException($"paxi.tls.{(tls.HasCertificate ? "authority" : "certificate")} is not set: "
                + "on Akka.Remote both sides show a certificate, and check the other's against the authority"
                + $"; on a command line name {(tls.HasCertificate ? "--authority" : "--certificate and --key")} ({source})");
        }
    }

    private static string HostOf(string peer) => !IPEndPoint.TryParse(peer, out var end) ? peer
        : (end.Address.IsIPv4MappedToIPv6 ? end.Address.MapToIPv4() : end.Address).ToString();

    /// <summary>Null for a certificate that is valid.</summary>
    /// <param name="now">With the authority.</param>
    /// <param name="certificate">The peer's.</param>
    /// <param name="sent">Has those that came with it.</param>
    /// <param name="host">That was dialled; null when the peer has dialled.</param>
    private static string? Objection(TlsCertificates now, X509Certificate2? certificate, X509Chain? sent, string? host)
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

        return now.Objection(certificate, chain, errors, host);
    }
}
