using System.Globalization;
using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Checks that Akka.Remote's frames can hold Paxi's messages. Akka discards an oversized message on every attempt, so
/// its receiver would wait forever. A frame size that is too small is therefore an error at startup.
/// </summary>
internal static class FrameSize
{
    /// <summary>The size in bytes above which the links start another envelope.</summary>
    public const int EnvelopeBytes = 1 << 20;

    /// <summary>The smallest frame size in bytes that holds every message.</summary>
    public const int MinBytes = 4 * EnvelopeBytes;

    private const string Transports = "akka.remote.enabled-transports";
    private const string UsualTransport = "akka.remote.dot-netty.tcp";

    private static readonly string Bound = string.Create(CultureInfo.InvariantCulture,
        $"it must be at least {MinBytes >> 20}m ({MinBytes} bytes), or Paxi's messages would be lost");

    /// <param name="config">
    /// The configuration of an actor system. One without remoting has no frames and passes.
    /// </param>
    /// <param name="source">Where the configuration came from, for the error message.</param>
    /// <exception cref="ConfigurationException">
    /// A transport in use has too small a frame size. The message names the key, its value and the minimum.
    /// </exception>
    public static void Check(Config config, string source)
    {
        if (Fault(config, source) is { } fault)
        {
            throw new ConfigurationException(fault);
        }
    }

    /// <summary>The error that <see cref="Check"/> would throw, or null if the frames are large enough.</summary>
    public static string? Fault(Config config, string source)
    {
        foreach (var transport in config.HasPath(Transports) ? config.GetStringList(Transports) : [UsualTransport])
        {
            var key = $"{transport}.maximum-frame-size";
            if (config.HasPath(key) && !IsEnough(config, key))
            {
                return $"{key} = {config.GetString(key) ?? SettingKind.Null}; {Bound} ({source})";
            }
        }

        return null;
    }

    private static bool IsEnough(Config config, string key)
    {
        try
        {
            return config.GetByteSize(key) >= MinBytes;
        }
        catch (Exception fault)
            when (fault is FormatException or OverflowException or Akka.Configuration.ConfigurationException)
        {
            return false;
        }
    }
}
