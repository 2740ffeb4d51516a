using System.Text;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Event;
using Paxi.Actors.Hosting;
using Paxi.Shared;

namespace Paxi.Persistence;

/// <summary>Reads the options of all plugins from the journal's HOCON section.</summary>
internal static class PluginSection
{
    private const string Path = PaxiPersistenceOptions.JournalPluginId;

    private static readonly string[] SharedKeys = ["client", "prefix"];

    /// <exception cref="ConfigurationException">A value is missing or invalid, or the plugins differ.</exception>
    public static PaxiPersistenceOptions Read(Config config)
    {
        foreach (var (key, value) in config.Root.GetObject().Items)
        {
            RequireSharedValues(config, key, value);
        }

        var connection = ReadConnection(config);
        return ReadPrefix(config) is { } prefix
            ? new PaxiPersistenceOptions { Connection = connection, Prefix = prefix }
            : new PaxiPersistenceOptions { Connection = connection };
    }

    /// <summary>
    /// Warns of keys beside <c>WithPaxiPersistence</c>. They must stay without effect, because the application may
    /// already have stored its events where the options say.
    /// </summary>
    public static void WarnIfSet(ActorSystem system)
    {
        foreach (var key in SharedKeys.Where(key => Find(system.Settings.Config, key) is not null))
        {
            Logging.GetLogger(system, "Paxi.Persistence").Warning(
                "{0}.{1} is ignored, because the options of WithPaxiPersistence apply. Remove it.", Path, key);
        }
    }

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

    /// <summary>
    /// A plugin with its own value would store its data elsewhere than its section says. Akka allows a plugin's section
    /// at any path, so the whole configuration is searched.
    /// </summary>
    private static void RequireSharedValues(Config config, string path, HoconValue section)
    {
        if (!section.IsObject())
        {
            return;
        }

        var items = section.GetObject().Items;
        var isPlugin = items.TryGetValue("class", out var type) && type.IsString()
            && type.GetString()?.StartsWith("Paxi.Persistence.", StringComparison.Ordinal) == true;
        foreach (var (key, value) in items)
        {
            if (isPlugin && SharedKeys.Contains(key) && value.ToString() != Find(config, key)?.ToString())
            {
                throw new ConfigurationException($"{path} has its own {key}, but all plugins of Paxi.Persistence "
                    + $"in an actor system share one. Set it only in {Path}.");
            }

            RequireSharedValues(config, $"{path}.{key}", value);
        }
    }

    private static HoconValue? Find(Config config, string key) =>
        config.HasPath($"{Path}.{key}") ? config.GetValue($"{Path}.{key}") : null;
}
