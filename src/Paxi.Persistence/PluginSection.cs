using System.Text;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Persistence;

/// <summary>Reads the options of all plugins from the journal's HOCON section.</summary>
internal static class PluginSection
{
    private const string Path = PaxiPersistenceOptions.JournalPluginId;

    /// <exception cref="ConfigurationException">A value is missing or invalid.</exception>
    public static PaxiPersistenceOptions Read(Config config)
    {
        var connection = ReadConnection(config);
        return ReadPrefix(config) is { } prefix
            ? new PaxiPersistenceOptions { Connection = connection, Prefix = prefix }
            : new PaxiPersistenceOptions { Connection = connection };
    }

    /// <summary>
    /// Refuses keys that contradict <c>WithPaxiPersistence</c>. Ignoring them could mix the events of two applications,
    /// and applying them could hide the events that are stored where the options say.
    /// </summary>
    /// <exception cref="ConfigurationException">The section has a client, or another prefix.</exception>
    public static void RequireNoConflict(Config config, PaxiPersistenceOptions options)
    {
        if (Find(config, "client") is not null)
        {
            throw Conflict("client", nameof(options.Connection));
        }

        if (ReadPrefix(config) is { } prefix && prefix != options.Prefix)
        {
            throw Conflict("prefix", nameof(options.Prefix));
        }

        static ConfigurationException Conflict(string key, string option) => new(
            $"{Path}.{key} cannot be used with WithPaxiPersistence, whose options decide where events are stored. "
            + $"Remove it to keep the stored events, or move it to PaxiPersistenceOptions.{option}.");
    }

    public static HoconValue? Find(Config config, string key) =>
        config.HasPath($"{Path}.{key}") ? config.GetValue($"{Path}.{key}") : null;

    private static PaxiConnectionOptions ReadConnection(Config config) => Find(config, "client") switch
    {
        null => throw new ConfigurationException("Paxi.Persistence has no connection to Paxi. "
            + $"Set {Path}.client.connection-string, or call WithPaxiPersistence of Akka.Hosting."),
        var client when client.IsObject() => ClientSection.Read(config.GetConfig($"{Path}.client"), Path),
        _ => throw new ConfigurationException(
            $"{Path}.client must be a section, such as client.connection-string = \"HOST:PORT\"."),
    };

    private static string? ReadPrefix(Config config) => Find(config, "prefix") switch
    {
        null => null,
        var prefix when prefix.IsString() && prefix.GetString() is { } text
            && Encoding.UTF8.GetByteCount(text) <= SafeName.MaxPrefixBytes => text,
        _ => throw new ConfigurationException(
            $"{Path}.prefix must be a string of at most {SafeName.MaxPrefixBytes} bytes of UTF-8."),
    };
}
