using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>Finds the settings of <c>akka.remote.dot-netty.tcp</c> that only DotNetty implements.</summary>
internal static class DotNettySettings
{
    public const string Section = "akka.remote.dot-netty.tcp";

    /// <summary>They do not change which peers can connect. The section <c>ssl</c> needs <c>enable-ssl</c>.</summary>
    private static readonly string[] s_ignoredKeys =
    [
        "batching", "use-dispatcher-for-io", "write-buffer-high-water-mark", "write-buffer-low-water-mark",
        "server-socket-worker-pool", "client-socket-worker-pool", "tcp-reuse-addr", "log-transport", "ssl",
    ];

    /// <summary>Whether the option <c>Tls</c> has set up Akka's TLS with the files of <c>paxi.tls</c>.</summary>
    public static bool HasTlsOption(ActorSystem system) =>
        system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } setup && TlsFiles.HasCreated(setup.Value);

    /// <summary>The settings, apart from TLS, that change which peers can connect.</summary>
    /// <param name="transport">The content of the section.</param>
    public static IEnumerable<string> Incompatible(Config transport)
    {
        if (string.Equals(transport.GetString("byte-order"), "big-endian", StringComparison.OrdinalIgnoreCase))
        {
            yield return "byte-order = big-endian";
        }

        if (transport.GetBoolean("enable-backwards-compatibility"))
        {
            yield return "enable-backwards-compatibility = on";
        }

        if (transport.GetBoolean("enforce-ip-family"))
        {
            yield return "enforce-ip-family = on";
        }
    }

    /// <summary>Everything that the application has set and Paxi's transport does not read.</summary>
    /// <param name="transport">The content of the section.</param>
    public static IEnumerable<string> Ignored(ActorSystem system, Config transport)
    {
        var written = WrittenBy(system);
        var hasOwnSetup = system.Settings.Setup.Get<DotNettySslSetup>().HasValue && !HasTlsOption(system);
        return Incompatible(transport)
            .Concat(s_ignoredKeys.Where(key => !written.IsEmpty && written.HasPath($"{Section}.{key}")))
            .Concat(hasOwnSetup ? [nameof(DotNettySslSetup)] : []);
    }

    /// <summary>The configuration that was passed in a setup, as Akka.Hosting does, without Akka's defaults.</summary>
    public static Config WrittenBy(ActorSystem system) =>
        system.Settings.Setup.Get<BootstrapSetup>() is { HasValue: true } setup
            ? setup.Value.Config.GetOrElse(Config.Empty)
            : Config.Empty;
}
