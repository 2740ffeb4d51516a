using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Sql;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Paxi.Actors.Hosting;
using Paxi.Persistence;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests;

/// <summary>Paxi.Persistence on three replicas beside Akka.Persistence.Sql on one PostgreSQL, in turns.</summary>
public sealed class PersistenceMeasurement(ITestOutputHelper output)
{
    private const int Turns = 5;
    private const int RecoveredEvents = 100_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly byte[] Event = System.Security.Cryptography.RandomNumberGenerator.GetBytes(200);

    [MeasurementFact]
    public async Task PersistAndRecover()
    {
        Assert.True(ExternalProgram.Find("initdb") is not null, "Add /usr/lib/postgresql/VERSION/bin to the PATH.");
        await using var postgres = new PostgresServer();
        await using var cluster = new ProcessCluster(3);
        await Task.WhenAll(postgres.StartAsync(), cluster.StartAllAsync());
        var connection = new PaxiConnectionOptions { File = cluster.ConfigurationFile, Timeout = Timeout };
        using var paxi = await StartAsync(
            akka => akka.WithPaxiPersistence(new PaxiPersistenceOptions { Connection = connection }));
        var database = $$"""{ connection-string = "{{postgres.ConnectionString}}", provider-name = "PostgreSQL.15" }""";
        using var sql = await StartAsync(akka => akka.AddHocon($$"""
            akka.persistence {
              journal { plugin = akka.persistence.journal.sql, sql {{database}} }
              snapshot-store { plugin = akka.persistence.snapshot-store.sql, sql {{database}} }
              journal.sql.auto-initialize = true
              snapshot-store.sql.auto-initialize = true
            }
            """, HoconAddMode.Prepend).AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append));
        ActorSystem[] systems = [.. new[] { paxi, sql }.Select(one => one.Services.GetRequiredService<ActorSystem>())];

        foreach (var system in systems)
        {
            await PersistAsync(system, actors: 100, seconds: 12);
            var writer = system.ActorOf(Props.Create<Writer>("long"));
            for (var count = 0; count < RecoveredEvents; count += 1000)
            {
                await writer.Ask<long>(1000, Timeout);
            }
        }

        // Autovacuum would update the planner's statistics only after a minute.
        await using var source = NpgsqlDataSource.Create(postgres.ConnectionString);
        await using var analyze = source.CreateCommand("ANALYZE");
        await analyze.ExecuteNonQueryAsync();

        output.WriteLine("| Workload | Paxi, events/s | PostgreSQL, events/s | Paxi / PostgreSQL |\n|---|---|---|---|");
        await CompareAsync("1 actor persists", systems, static system => PersistAsync(system, actors: 1, seconds: 2));
        await CompareAsync("100 actors persist", systems, static system => PersistAsync(system, 100, seconds: 3));
        await CompareAsync("1 actor recovers 100,000 events", systems, RecoverAsync);
        await Task.WhenAll(paxi.StopAsync(), sql.StopAsync());
    }

    private static Task<IHost> StartAsync(Action<AkkaConfigurationBuilder> configure) => Task.Run(async () =>
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("shop", akka => configure(akka.AddHocon("""
            akka.loglevel = WARNING
            akka.persistence.journal-plugin-fallback.replay-filter.mode = "off"
            """, HoconAddMode.Prepend)));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    });

    private static async Task<double> PersistAsync(ActorSystem system, int actors, int seconds)
    {
        var writers = Enumerable.Range(0, actors)
            .Select(_ => system.ActorOf(Props.Create<Writer>($"{Guid.NewGuid()}"))).ToList();
        await Task.WhenAll(writers.Select(static writer => writer.Ask<long>("recovered", Timeout)));
        var clock = Stopwatch.StartNew();
        using var end = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
        var counts = await Task.WhenAll(writers.Select(writer => writer.Ask<long>(end, Timeout)));
        var rate = counts.Sum() / clock.Elapsed.TotalSeconds;
        writers.ForEach(system.Stop);
        return rate;
    }

    private static async Task<double> RecoverAsync(ActorSystem system)
    {
        var clock = Stopwatch.StartNew();
        var reader = system.ActorOf(Props.Create<Writer>("long"));
        Assert.Equal(RecoveredEvents, await reader.Ask<long>("recovered", Timeout));
        system.Stop(reader);
        return RecoveredEvents / clock.Elapsed.TotalSeconds;
    }

    private static string Summary(IEnumerable<double> values, string format)
    {
        var culture = System.Globalization.CultureInfo.InvariantCulture;
        var sorted = values.Order().Select(value => value.ToString(format, culture)).ToArray();
        return $"{sorted[Turns / 2]} ({sorted[0]} to {sorted[^1]})";
    }

    private async Task CompareAsync(string name, ActorSystem[] systems, Func<ActorSystem, Task<double>> measure)
    {
        var turns = new List<(double Paxi, double Sql)>();
        while (turns.Count < Turns)
        {
            turns.Add((await measure(systems[0]), await measure(systems[1])));
        }

        output.WriteLine($"| {name} | {Summary(turns.Select(static turn => turn.Paxi), "N0")} "
            + $"| {Summary(turns.Select(static turn => turn.Sql), "N0")} "
            + $"| {Summary(turns.Select(static turn => turn.Paxi / turn.Sql), "N2")} |");
    }

    private sealed class Writer(string id) : UntypedPersistentActor
    {
        private long _events;

        public override string PersistenceId => id;

        protected override void OnRecover(object message) => _events += message is RecoveryCompleted ? 0 : 1;

        protected override void OnCommand(object message)
        {
            switch (message)
            {
                case CancellationTokenSource { IsCancellationRequested: false }:
                    Persist(Event, _ =>
                    {
                        _events++;
                        Self.Forward(message);
                    });
                    break;
                case int count:
                    for (; count > 0; count--)
                    {
#pragma warning disable AK1006 // PersistAll would store one value, which Paxi recovers faster.
                        Persist(Event, _ => _events++);
#pragma warning restore AK1006
                    }

                    Self.Forward("written");
                    break;
                default:
                    Sender.Tell(_events);
                    break;
            }
        }
    }
}
