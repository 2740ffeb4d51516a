using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using ConfigurationException = Paxi.Actors.Configuration.ConfigurationException;

namespace Paxi.Actors.Remoting;

/// <summary>Checks at the start of a replica who can reach its ports, and what protects them.</summary>
internal static class Exposure
{
    private const string BindKey = "akka.remote.dot-netty.tcp.hostname";
    private const string PortKey = "akka.remote.dot-netty.tcp.port";

    /// <summary>
    /// The warning to log at startup, or null if every port is on loopback or has both TLS and access control.
    /// </summary>
    /// <param name="settings">This machine's settings.</param>
    /// <param name="replicas">The replicas that start here. One that serves no REST must have no REST address.</param>
    /// <param name="akka">
    /// A configuration with the section <c>akka</c>, which may bind Akka.Remote to another address.
    /// </param>
    public static string? Warning(PaxiSettings settings, IEnumerable<ReplicaAddress> replicas, Config akka)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(akka);
        var open = Ports(replicas, akka)
            .Where(port => !IsLoopback(port.Host) && !(port.HasTls && settings.Access.IsOn)).ToList();
        if (open.Count == 0)
        {
            return null;
        }

        return $"listens at {Show(open)} " + (settings.Access.IsOn, open.TrueForAll(static port => port.HasTls)) switch
        {
            (true, _) => "without TLS: tokens and values can be read and changed in transit; set paxi.tls",
            (false, true) => "without access control: anyone who can connect has full access; set paxi.access",
            _ => "without TLS and access control: anyone who can connect has full access; set paxi.tls and paxi.access",
        } + " (docs/operations/security.md)";
    }

    /// <summary>
    /// Refuses a port that would serve unknown callers or reveal tokens, unless the configuration asks for that.
    /// </summary>
    /// <inheritdoc cref="Warning" path="/param"/>
    /// <exception cref="ConfigurationException">The message gives the lines to add.</exception>
    internal static void Check(PaxiSettings settings, IEnumerable<ReplicaAddress> replicas, Config akka) =>
        Check(settings, Ports(replicas, akka), hasTls: settings.Tls is not null, transportAdvice: "");

    /// <summary>The same check for a replica in the actor system of an application.</summary>
    /// <exception cref="ConfigurationException">The message gives the lines to add.</exception>
    internal static void Check(PaxiSettings settings, ReplicaAddress replica, ActorSystem system)
    {
        var isOnDotNetty = RemoteAccess.Find(system) is null;
        var setup = system.Settings.Setup.Get<DotNettySslSetup>();

        // DotNetty has only one setup, so the application's own can replace that of paxi.tls.
        var hasOtherSetup = isOnDotNetty && setup.HasValue && !TlsFiles.HasCreated(setup.Value);
        Check(
            settings, Ports([replica], system.Settings.Config), hasTls: settings.Tls is not null && !hasOtherSetup,
            isOnDotNetty ? ", and set the option UsePaxiTransport, which users need" : "");
    }

    /// <summary>The check for a node without a replica. Its port also takes tokens if its system has users.</summary>
    /// <exception cref="ConfigurationException">The message gives the lines to add.</exception>
    internal static void CheckWithoutReplica(ExtendedActorSystem system)
    {
        if (RemoteAccess.Find(system) is { Control.IsOn: true } access)
        {
            var port = RemotingPort(system.Provider.DefaultAddress, system.Settings.Config);
            RequireTls(access.Control.Rules, [port], $"configuration of the actor system {system.Name}");
        }
    }

    /// <param name="hasTls">
    /// Whether <c>paxi.tls</c> is in effect. Akka's own TLS does not count: it accepts every CA that the machine
    /// trusts, or any caller, depending on settings that need not be in the configuration.
    /// </param>
    private static void Check(PaxiSettings settings, IEnumerable<Port> ports, bool hasTls, string transportAdvice)
    {
        if (settings.Access.IsOn)
        {
            RequireTls(settings.Access, ports, settings.Source);
            return;
        }

        var isStated = settings.Access.StatesAnonymous
            || OpenAccess.IsStatedBy(Environment.GetEnvironmentVariable(OpenAccess.Variable));
        if (isStated)
        {
            return;
        }

        // With TLS, Akka.Remote demands a certificate. The other ports must not undo that, even on loopback.
        var open = ports.Where(IsOpen).ToList();
        if (open.Count == 0)
        {
            return;
        }

        var callers = hasTls ? "callers without a certificate" : "other machines";
        var tlsAdvice = open.Exists(static port => port is { IsRemoting: true, HasTls: true })
            ? "Akka's own TLS does not limit callers to your CA, so replace it with paxi.tls or the option Tls. "
                + "Or define users"
            : "Define users";
        throw new ConfigurationException(
            $"{callers} could use {Show(open)}, but paxi.access does not say who may call. {tlsAdvice}, as in "
            + "paxi.access { token-file = FILE, users.replicas { token-file = FILE, may = [replicate] } }"
            + $"{transportAdvice}, and use TLS on every port that other machines can reach "
            + "(docs/operations/security.md). If you trust everyone who can connect, add "
            + $"{OpenAccess.Setting} instead. During an upgrade, set the variable {OpenAccess.Variable}=read,write, "
            + $"because the previous release refuses that setting ({settings.Source})");

        bool IsOpen(Port port) => port.IsRemoting
            ? !(hasTls && port.HasTls) && !IsLoopback(port.Host)
            : hasTls || !IsLoopback(port.Host);
    }

    private static void RequireTls(AccessRules rules, IEnumerable<Port> ports, string source)
    {
        var clear = ports.Where(static port => !port.HasTls && !IsLoopback(port.Host)).ToList();
        if (clear.Count == 0 || ClearText.IsAllowedBy(rules))
        {
            return;
        }

        throw new ConfigurationException(
            $"other machines could reach {Show(clear)} without TLS, so the tokens of paxi.access.users would cross the "
            + $"network in clear text. Set paxi.tls, and begin the addresses with {ReplicaAddresses.Secure}:// and "
            + $"https:// (docs/operations/security.md). If nobody else can read this network, add {ClearText.Setting} "
            + $"instead. During an upgrade, set the variable {ClearText.Variable}=on, because the previous release "
            + $"refuses that setting ({source})");
    }

    private static string Show(List<Port> ports) =>
        string.Join(", ", ports.Take(2).Select(static port => $"{SocketSettings.Bracketed(port.Host)}:{port.Number}"))
        + (ports.Count > 2 ? $" and {ports.Count - 2} more" : "");

    private static IEnumerable<Port> Ports(IEnumerable<ReplicaAddress> replicas, Config akka)
    {
        foreach (var replica in replicas)
        {
            yield return RemotingPort(replica.Remote, akka);
            foreach (var url in new[] { replica.Rest, replica.Etcd }.OfType<Uri>())
            {
                yield return new Port(url.Host, url.Port, url.Scheme == Uri.UriSchemeHttps, IsRemoting: false);
            }
        }
    }

    private static Port RemotingPort(Address remote, Config akka)
    {
        var bound = akka.IsEmpty ? null : akka.GetString(BindKey) is "" ? "0.0.0.0" : akka.GetString(BindKey);
        // A container may map the announced port to a different local one.
        int? inner = !akka.IsEmpty && ushort.TryParse(akka.GetString(PortKey), out var number) && number > 0
            ? number
            : null;
        var isSecure = remote.Protocol == ReplicaAddresses.Secure;
        return new Port(bound ?? remote.Host, inner ?? remote.Port, isSecure, IsRemoting: true);
    }

    /// <summary>Does not resolve names, because that could block on the network.</summary>
    internal static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Trim('[', ']'), out var address) && IPAddress.IsLoopback(address));

    private sealed record Port(string Host, int? Number, bool HasTls, bool IsRemoting);
}
