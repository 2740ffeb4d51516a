using Akka.Persistence.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Persistence;

/// <summary>
/// The options of the journal and the snapshot store. Without <see cref="Connection"/> and <see cref="Client"/>, they
/// use the client that <c>WithPaxi</c> or <c>WithPaxiClient</c> starts in the same actor system, or else
/// <c>ConnectionStrings:paxi</c>.
/// </summary>
public sealed class PaxiPersistenceOptions
{
    /// <summary>The ID of the journal plugin, which is also the path of its HOCON section.</summary>
    public const string JournalPluginId = "akka.persistence.journal.paxi";

    /// <summary>The ID of the snapshot store plugin, which is also the path of its HOCON section.</summary>
    public const string SnapshotPluginId = "akka.persistence.snapshot-store.paxi";

    /// <summary>Connects a separate client, which is disposed of when the actor system terminates.</summary>
    public PaxiConnectionOptions? Connection { get; init; }

    /// <summary>An existing client. The application disposes of it after the actor system has terminated.</summary>
    public IPaxiClient? Client { get; init; }

    /// <summary>The start of all keys, of at most 256 bytes. The default is <c>akka/persistence/</c>.</summary>
    public string Prefix { get; init; } = "akka/persistence/";

    /// <summary>Whether persistent actors that name no plugin use these plugins. The default is true.</summary>
    public bool IsDefaultPlugin { get; init; } = true;

    /// <summary>
    /// How long the start of the host waits to check the protocol of the cluster: 1 ms to 1 day, and 5 s by default.
    /// Without an answer, the host starts with a warning, and the first use of a plugin repeats the check.
    /// </summary>
    public TimeSpan StartupTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Adds event adapters or a health check to the journal.</summary>
    public Action<AkkaPersistenceJournalBuilder>? ConfigureJournal { get; init; }
}
