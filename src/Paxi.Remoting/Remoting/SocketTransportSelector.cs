using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport;
using Paxi.Actors.Configuration;
using Paxi.Actors.Security;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The transport under Akka.Hosting: <see cref="SocketTransport"/>, unless the application declines it, or it would
/// change the meaning of the application's own settings. Those are complete only when Akka creates the transport,
/// because the application may call the methods of the builder in any order.
/// </summary>
internal sealed class SocketTransportSelector : Transport
{
    /// <summary>The setting that selects this class.</summary>
    public const string Hocon = $"{ClassKey} = \"{OwnClass}\"";

    /// <summary>The settings with which this class selects DotNetty.</summary>
    public const string DotNettyHocon = $"{Hocon}\n{DotNettySettings.Section}.{KeepsDotNettyKey} = on";

    private const string KeepsDotNettyKey = "paxi-keeps-dot-netty";
    private const string ClassKey = $"{DotNettySettings.Section}.transport-class";
    private const string OwnClass = $"Paxi.Actors.Remoting.{nameof(SocketTransportSelector)}, Paxi.Remoting";
    private const string AkkasClass = "Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote";

    private readonly Transport _selected;

    /// <summary>Null unless another transport than Paxi's uses the option <c>Tls</c>.</summary>
    private readonly TlsFiles? _tls;

    /// <summary>Called by Akka.</summary>
    public SocketTransportSelector(ActorSystem system, Config config)
    {
        (System, Config) = (system, config);
        _selected = (FindNamedClass(system) ?? FindNeededClass(system, config)) is { } name
            ? Create(name, system, config)
            : new SocketTransport(system, config);
        _tls = _selected is not SocketTransport && DotNettySettings.HasTlsOption(system)
            ? TlsFiles.Of(system.Settings.Config.GetConfig("paxi"))
            : null;
        SchemeIdentifier = _selected.SchemeIdentifier;
        MaximumPayloadBytes = _selected.MaximumPayloadBytes;
    }

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen() => _selected.Listen();

    public override bool IsResponsibleFor(Address remote) => _selected.IsResponsibleFor(remote);

    public override Task<AssociationHandle> Associate(Address remoteAddress) =>
        _tls is null ? _selected.Associate(remoteAddress) : AssociateIfTlsWorksAsync(remoteAddress, _tls);

    public override Task<bool> ManagementCommand(object message) => _selected.ManagementCommand(message);

    public override Task<bool> Shutdown() => _selected.Shutdown();

    /// <summary>A class that the application has named in HOCON that it appended after Paxi's.</summary>
    private static string? FindNamedClass(ActorSystem system)
    {
        for (var config = DotNettySettings.WrittenBy(system); config is { IsEmpty: false }; config = config.Fallback)
        {
            if (config.GetString(ClassKey) is not (null or OwnClass) and var name)
            {
                return name;
            }
        }

        return null;
    }

    /// <returns>Null if the system can use Paxi's transport.</returns>
    private static string? FindNeededClass(ActorSystem system, Config config)
    {
        if (config.GetBoolean(KeepsDotNettyKey))
        {
            return AkkasClass;
        }

        // A client without addresses runs in its own actor system, and the section paxi has only its credentials.
        var hasTlsOption = DotNettySettings.HasTlsOption(system);
        var hostsReplica = system.Settings.Setup.Get<ReplicaSetup>().HasValue;
        if (!hasTlsOption && !hostsReplica && !NodeFile.ListsReplicas(system.Settings.Config))
        {
            return AkkasClass;
        }

        var hasAkkasTls = config.GetBoolean("enable-ssl") && !hasTlsOption;
        var setting = hasAkkasTls ? "enable-ssl = on" : DotNettySettings.Incompatible(config).FirstOrDefault();
        if (setting is null)
        {
            return null;
        }

        Logging.GetLogger(system, typeof(SocketTransportSelector)).Warning(
            "Akka.Remote keeps DotNetty, because Paxi's transport does not support {0}.{1}. {2}, or set "
                + "UsePaxiTransport = false to accept the limits of DotNetty (docs/guides/embedded.md)",
            DotNettySettings.Section, setting,
            hasAkkasTls ? "Replace Akka's TLS settings with the option Tls" : "Remove that setting");
        return AkkasClass;
    }

    private static Transport Create(string name, ActorSystem system, Config config) =>
        (Transport)Activator.CreateInstance(
            Type.GetType(name, throwOnError: true)!,
            BindingFlags.Public | BindingFlags.Instance | BindingFlags.DoNotWrapExceptions,
            binder: null, [system, config], culture: null)!;

    /// <summary>
    /// DotNetty terminates the actor system if an outbound TLS handshake fails, so one is first tried without it.
    /// </summary>
    private async Task<AssociationHandle> AssociateIfTlsWorksAsync(Address peer, TlsFiles files)
    {
        using var timeout = new CancellationTokenSource(Config.GetTimeSpan("connection-timeout"));
        if (await SocketHandshake.FindTlsFaultAsync(peer, files, timeout.Token).ConfigureAwait(false) is { } fault)
        {
            throw new InvalidAssociationException($"no TLS connection to {peer}: {fault}");
        }

        return await _selected.Associate(peer).ConfigureAwait(false);
    }
}
