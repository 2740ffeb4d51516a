using Akka.Configuration;
using Akka.Configuration.Hocon;
using Paxi.Actors.Hosting;

namespace Paxi.Persistence;

/// <summary>Checks the keys in the HOCON section of every plugin of this package.</summary>
internal static class PluginKeys
{
    /// <summary><see cref="PluginSection"/> checks their values.</summary>
    private static readonly string[] SharedKeys = ["client", "prefix"];

    /// <summary>Akka.Hosting writes this key into every journal and snapshot store.</summary>
    private const string HostingKeys = "auto-initialize = off";

    private const string AdapterKeys = "event-adapters {}\nevent-adapter-bindings {}";

    /// <summary>Akka documents these keys for queries. They have no effect, because the queries do not poll.</summary>
    private const string QueryKeys = "class = \"\", write-plugin = \"\", refresh-interval = 0, max-buffer-size = 0";

    /// <exception cref="ConfigurationException">A key is unknown, or a plugin has its own shared value.</exception>
    public static void Check(Config config)
    {
        foreach (var (key, value) in config.Root.GetObject().Items)
        {
            CheckPluginsIn(config, key, value);
        }
    }

    /// <summary>Akka allows a plugin's section at any path, so the whole configuration is searched.</summary>
    private static void CheckPluginsIn(Config config, string path, HoconValue section)
    {
        if (!section.IsObject())
        {
            return;
        }

        if (ReferenceOf(path, section.GetObject()) is { } reference)
        {
            var shared = ConfigurationFactory.ParseString("client {}\nprefix = \"\"");
            KnownKeys.Check(section.ToConfig(), shared.WithFallback(reference), path);
            RequireSharedValues(config, path, section.GetObject());
            return;
        }

        foreach (var (key, value) in section.GetObject().Items)
        {
            CheckPluginsIn(config, $"{path}.{key}", value);
        }
    }

    /// <summary>The keys that Akka reads or adds in this section; null if it is not a plugin of this package.</summary>
    private static Config? ReferenceOf(string path, HoconObject section)
    {
        var type = section.GetKey("class") is { } name && name.IsString() ? name.GetString() : null;
        if (path == PaxiPersistenceOptions.JournalPluginId || Names<PaxiJournal>(type))
        {
            return WithAkkaKeys($"{HostingKeys}\n{AdapterKeys}", "journal-plugin-fallback");
        }

        if (path == PaxiPersistenceOptions.SnapshotPluginId || Names<PaxiSnapshotStore>(type))
        {
            return WithAkkaKeys(HostingKeys, "snapshot-store-plugin-fallback");
        }

        return path == PaxiReadJournal.Identifier || Names<ReadJournalProvider>(type)
            ? ConfigurationFactory.ParseString(QueryKeys)
            : null;
    }

    private static bool Names<T>(string? type) => type?.Split(',')[0].Trim() == typeof(T).FullName;

    private static Config WithAkkaKeys(string keys, string fallback) => ConfigurationFactory.ParseString(keys)
        .WithFallback(Akka.Persistence.Persistence.DefaultConfig().GetConfig($"akka.persistence.{fallback}"));

    /// <summary>A plugin with its own value would store its data elsewhere than its section says.</summary>
    private static void RequireSharedValues(Config config, string path, HoconObject section)
    {
        foreach (var key in SharedKeys)
        {
            if (section.GetKey(key) is { } value && value.ToString() != PluginSection.Find(config, key)?.ToString())
            {
                throw new ConfigurationException($"{path} has its own {key}, but all plugins of Paxi.Persistence "
                    + $"in an actor system share one. Set it only in {PaxiPersistenceOptions.JournalPluginId}.");
            }
        }
    }
}
