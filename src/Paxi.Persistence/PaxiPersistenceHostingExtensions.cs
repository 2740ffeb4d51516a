using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;

namespace Paxi.Persistence;

/// <summary>Akka.Persistence in Paxi, for Akka.Hosting.</summary>
public static class PaxiPersistenceHostingExtensions
{
    /// <summary>Adds the journal, the snapshot store and the queries, with replicas that run elsewhere.</summary>
    /// <param name="connectionString">The addresses of some replicas, as <c>HOST:PORT,HOST:PORT</c>.</param>
    /// <exception cref="ArgumentException">The connection string is null or empty.</exception>
    /// <exception cref="InvalidOperationException">The builder already has these plugins.</exception>
    public static AkkaConfigurationBuilder WithPaxiPersistence(
        this AkkaConfigurationBuilder builder, string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        var connection = new PaxiConnectionOptions { ConnectionString = connectionString };
        return builder.WithPaxiPersistence(new PaxiPersistenceOptions { Connection = connection });
    }

    /// <summary>
    /// Adds the journal, the snapshot store and the queries. Without options, they use the replica that <c>WithPaxi</c>
    /// embeds, or else <c>ConnectionStrings:paxi</c>. The host fails to start if there is no connection, or if the
    /// protocol has no total order.
    /// </summary>
    /// <exception cref="ArgumentException">An option is invalid. The message names it.</exception>
    /// <exception cref="InvalidOperationException">The builder already has these plugins.</exception>
    public static AkkaConfigurationBuilder WithPaxiPersistence(
        this AkkaConfigurationBuilder builder, PaxiPersistenceOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        options ??= new PaxiPersistenceOptions();
        SafeName.CheckPrefix(options.Prefix, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.StartupTimeout, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.StartupTimeout, TimeSpan.FromDays(1));
        if (options is { Connection: not null, Client: not null })
        {
            throw new ArgumentException("Set either Connection or Client, but not both.", nameof(options));
        }

        if (builder.Setups.OfType<StoreConnection.Settings>().Any())
        {
            throw new InvalidOperationException("Call WithPaxiPersistence only once for an actor system.");
        }

        return builder
            .AddSetup(new StoreConnection.Settings(options))
            .WithJournal(new JournalPlugin(options.IsDefaultPlugin), options.ConfigureJournal)
            .WithSnapshot(new SnapshotPlugin(options.IsDefaultPlugin))
            .AddHocon(PluginDefaults.All, HoconAddMode.Append)
            .AddStartup((system, _) => StoreConnection.Of(system).CheckAtStartupAsync());
    }

    private sealed class JournalPlugin(bool isDefault) : JournalOptions(isDefault)
    {
        public override string Identifier { get; set; } = "paxi";

        protected override Config InternalDefaultConfig => PluginDefaults.Journal;
    }

    private sealed class SnapshotPlugin(bool isDefault) : SnapshotOptions(isDefault)
    {
        public override string Identifier { get; set; } = "paxi";

        protected override Config InternalDefaultConfig => PluginDefaults.SnapshotStore;
    }
}
