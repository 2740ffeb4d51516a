using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Streams.Dsl;
using Npgsql;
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

    private static readonly TimeSpan Timeout = PersistenceHost.Timeout;

    [MeasurementFact]
    public async Task PersistAndRecover()
    {
        Assert.True(ExternalProgram.Find("initdb") is not null, "Add /usr/lib/postgresql/VERSION/bin to the PATH.");
        await using var postgres = new PostgresServer();
        await using var cluster = new ProcessCluster(3);
        await Task.WhenAll(postgres.StartAsync(), cluster.StartAllAsync());
        await using var paxi = await PersistenceHost.StartAsync(cluster);
        var database = $$"""{ connection-string = "{{postgres.ConnectionString}}", provider-name = "PostgreSQL.15" }""";
        await using var sql = await PersistenceHost.StartAsync(akka => akka.AddHocon($$"""
            akka.persistence {
              journal { plugin = akka.persistence.journal.sql, sql {{database}} }
              snapshot-store { plugin = akka.persistence.snapshot-store.sql, sql {{database}} }
              journal.sql.auto-initialize = true
              snapshot-store.sql.auto-initialize = true
            }
            """, HoconAddMode.Prepend).AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append));
        PersistenceHost[] systems = [paxi, sql];

        foreach (var system in systems)
        {
            await PersistAsync(system, actors: 100, seconds: 12);
            var writer = system.StartWriter("long");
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
    }

    [MeasurementFact]
    public async Task PersistAndQueryOneTag()
    {
        await using var cluster = new ProcessCluster(3);
        await cluster.StartAllAsync();
        await using var first = await PersistenceHost.StartAsync(cluster);
        await using var second = await PersistenceHost.StartAsync(cluster);
        await using var third = await PersistenceHost.StartAsync(cluster);
        string?[] tags = ["all", null];
        await Task.WhenAll(tags.Select(tag => PersistAsync(first, actors: 50, seconds: 12, tag)));

        output.WriteLine("| Workload | Tagged, events/s | Untagged, events/s | Tagged / untagged |\n|---|---|---|---|");
        await CompareAsync("1 actor", tags, tag => PersistAsync(first, actors: 1, seconds: 1, tag));
        await CompareAsync("100 actors", tags, tag => PersistAsync(first, actors: 100, seconds: 2, tag));
        await CompareAsync("33 actors in each of 3 actor systems", tags, async tag =>
            (await Task.WhenAll(new[] { first, second, third }.Select(one => PersistAsync(one, 33, 2, tag)))).Sum());

        var clock = Stopwatch.StartNew();
        var count = await first.System.ReadJournalFor<PaxiReadJournal>(PaxiReadJournal.Identifier)
            .CurrentEventsByTag("all", null).RunAggregate(0, static (sum, _) => sum + 1, first.System);
        output.WriteLine($"The query read {count:N0} events at {count / clock.Elapsed.TotalSeconds:N0} events/s.");
    }

    private static async Task<double> PersistAsync(PersistenceHost system, int actors, int seconds, string? tag = null)
    {
        var writers = Enumerable.Range(0, actors).Select(_ => system.StartWriter($"{Guid.NewGuid()}", tag)).ToList();
        await Task.WhenAll(writers.Select(static writer => writer.Ask<long>("recovered", Timeout)));
        var clock = Stopwatch.StartNew();
        using var end = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
        var counts = await Task.WhenAll(writers.Select(writer => writer.Ask<long>(end, Timeout)));
        var rate = counts.Sum() / clock.Elapsed.TotalSeconds;
        writers.ForEach(system.System.Stop);
        return rate;
    }

    private static async Task<double> RecoverAsync(PersistenceHost system)
    {
        var clock = Stopwatch.StartNew();
        var reader = system.StartWriter("long");
        Assert.Equal(RecoveredEvents, await reader.Ask<long>("recovered", Timeout));
        system.System.Stop(reader);
        return RecoveredEvents / clock.Elapsed.TotalSeconds;
    }

    private static string Summary(IEnumerable<double> values, string format)
    {
        var culture = System.Globalization.CultureInfo.InvariantCulture;
        var sorted = values.Order().Select(value => value.ToString(format, culture)).ToArray();
        return $"{sorted[Turns / 2]} ({sorted[0]} to {sorted[^1]})";
    }

    private async Task CompareAsync<T>(string name, T[] systems, Func<T, Task<double>> measure)
    {
        var turns = new List<(double One, double Other)>();
        while (turns.Count < Turns)
        {
            turns.Add((await measure(systems[0]), await measure(systems[1])));
        }

        output.WriteLine($"| {name} | {Summary(turns.Select(static turn => turn.One), "N0")} "
            + $"| {Summary(turns.Select(static turn => turn.Other), "N0")} "
            + $"| {Summary(turns.Select(static turn => turn.One / turn.Other), "N2")} |");
    }
}
