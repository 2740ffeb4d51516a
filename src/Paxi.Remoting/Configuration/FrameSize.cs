using System.Globalization;
using Akka.Configuration;

namespace Paxi.Actors.Configuration;

/// <summary>
/// Whether the frames of Akka.Remote hold what Paxi sends. Akka discards a message that its frame does not hold, at
/// every try, and whoever waits for it waits for ever; so a size that is too small is an error at the start.
/// </summary>
internal static class FrameSize
{
    /// <summary>The size in bytes above which the links start another envelope.</summary>
    public const int EnvelopeBytes = 1 << 20;

    /// <summary>The smallest frame size in bytes that holds every message.</summary>
    public const int Least = 4 * EnvelopeBytes;

    private const string Transports = "akka.remote.enabled-transports";
    private const string UsualTransport = "akka.remote.dot-netty.tcp";

    private static readonly string Bound = string.Create(CultureInfo.InvariantCulture,
        $"it must be at least {Least >> 20}m ({Least} bytes), or messages of Paxi are lost");

    /// <param name="config">Of an actor system that runs or is to be started. One without remoting has no frames, and
    /// passes.</param>
    /// <param name="source">Where that stands, for the error.</param>
    /// <exception cref="ConfigurationException">
    /// Of a transport that is in use: one line with the key, its value and what it must be.
    /// </exception>
    public static void Check(Config config, string source)
    {
        if (Fault(config, source) is { } fault)
        {
            throw new ConfigurationException(fault);
        }
    }

    /// <summary>What <see cref="Check"/> would say; null when the frames are large enough.</summary>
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
            return config.GetByteSize(key) >= Least;
        }
        catch (Exception fault)
            when (fault is FormatException or OverflowException or Akka.Configuration.ConfigurationException)
        {
            return false;
        }
    }
}
