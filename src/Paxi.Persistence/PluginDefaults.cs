namespace Paxi.Persistence;

/// <summary>The default HOCON of the plugins' sections, with or without Akka.Hosting.</summary>
internal static class PluginDefaults
{
    // An open circuit breaker would block the recoveries and deletions that free a full store, and prolong each outage.
    // The client already limits its queue and the time of each command.
    private const string Common = """
        plugin-dispatcher = akka.actor.default-dispatcher
        circuit-breaker { max-failures = 2147483647, call-timeout = 2m, reset-timeout = 1s }
        """;

    // The replay filter repairs what concurrent writers have stored, which this journal prevents.
    public static string Journal => $"{ClassSetting<PaxiJournal>()}\nreplay-filter.mode = \"off\"\n{Common}";

    public static string SnapshotStore => $"{ClassSetting<PaxiSnapshotStore>()}\n{Common}";

    /// <summary>All three sections, at their paths.</summary>
    public static string All => $$"""
        {{PaxiPersistenceOptions.JournalPluginId}} { {{Journal}} }
        {{PaxiPersistenceOptions.SnapshotPluginId}} { {{SnapshotStore}} }
        {{PaxiReadJournal.Identifier}} { {{ClassSetting<ReadJournalProvider>()}} }
        """;

    private static string ClassSetting<T>() => $"class = \"{typeof(T).FullName}, Paxi.Persistence\"";
}
