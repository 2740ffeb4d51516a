using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Query;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

/// <summary>The same random operations give the same results in Paxi and in Akka.Persistence.Sql on SQLite.</summary>
[Collection(nameof(PluginFixture))]
[Trait("Category", "processes")]
public sealed class SqlDifferentialTests(PluginFixture fixture) : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("paxi-sqlite-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task RandomOperationsGiveTheSameResults()
    {
        await using var sql = await Application.StartAsync(akka => akka
            .AddHocon($$"""
                akka.persistence {
                  journal { plugin = akka.persistence.journal.sql, sql {{Database("journal")}} }
                  query.journal.sql {{Database("journal")}}
                  query.journal.sql { refresh-interval = 20ms, journal-sequence-retrieval.query-delay = 20ms }
                  snapshot-store { plugin = akka.persistence.snapshot-store.sql, sql {{Database("snapshots")}} }
                }
                """, HoconAddMode.Prepend)
            .AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append));
        await sql.ReplayAsync("creates the tables");
        var queries = sql.System.ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
        for (var seed = 1; seed <= 5; seed++)
        {
            var (expected, actual) = (new Run(sql, queries, seed), new Run(fixture.App, fixture.App.Queries, seed));
            var history = $"Seed {seed}";
            for (var step = 0; step < 100; step++)
            {
                var (theirs, ours) = (await expected.StepAsync(), await actual.StepAsync());
                Assert.True(theirs == ours, $"{history}\nSQLite: {theirs}\nPaxi:   {ours}");
                history += $"\n{ours}";
            }

            Assert.Equal(await expected.FinishAsync(), await actual.FinishAsync());
        }
    }

    private string Database(string name) => $$"""
        {
          connection-string = "Data Source={{_directory.FullName.Replace('\\', '/')}}/{{name}}.db;Pooling=False"
          provider-name = SQLite.MS
          auto-initialize = true
          circuit-breaker.call-timeout = 60s
        }
        """;

    private sealed class Run(Application app, IReadJournal queries, int seed)
    {
        private static readonly string[] Tags = ["sql", "sql/", "sql%"];

        private readonly Random _random = new(seed);

        // Each ID is a prefix of the next one.
        private readonly string _id = $"sql{new string('/', seed)}";
        private Entity? _entity;
        private int _highest;

        public async Task<string> StepAsync()
        {
            _entity ??= await app.RecoverAsync(_id);
            var (one, other) = (_random.Next(_highest + 3), _random.Next(_highest + 3));
            var (low, high) = (Math.Min(one, other), _random.Next(5) == 0 ? long.MaxValue : Math.Max(one, other));
            var time = DateTime.UnixEpoch.AddDays(_random.Next(1, 5));
            var criteria = new SnapshotSelectionCriteria(high, _random.Next(2) == 0 ? time : DateTime.MaxValue);
            var metadata = new SnapshotMetadata(_id, Math.Min(high, _highest), time);
            switch (_random.Next(15))
            {
                case < 3 and var kind:
                    object[] events = [.. Enumerable.Range(0, _random.Next(1, 6)).Select(_ => NextEvent())];
                    await (kind == 0 ? _entity.PersistEach(events) : _entity.Persist(events))
                        .ExpectStoredAsync(events.Length);
                    return $"persist to {_highest}";
                case 3:
                    await _entity.DeleteAsync(one > _highest ? long.MaxValue : one);
                    return $"delete to {one}: {await app.ReplayAsync(_id, new(SnapshotSelectionCriteria.None))}";
                case 4:
                    app.System.Stop(_entity.Actor);
                    _entity = await app.RecoverAsync(_id);
                    return $"restart: {string.Join(' ', _entity.Recovered)}";
                case 5:
                    return $"replay {low} to {one}, {criteria}: {await app.ReplayAsync(_id, new(criteria, one, low))}";
                case 6:
                    var byId =
                        ((ICurrentEventsByPersistenceIdQuery)queries).CurrentEventsByPersistenceId(_id, low, high);
                    return $"query {low} to {high}: {Describe(await app.RunAsync(byId))}";
                case 7 or 8:
                    return await AskAsync(new SaveSnapshot(metadata, $"s{_random.Next(1000)}"));
                case 9:
                    return await AskAsync(new DeleteSnapshot(
                        _random.Next(2) == 0 ? metadata : new(_id, metadata.SequenceNr, DateTime.MinValue)));
                case 10:
                    return await AskAsync(new DeleteSnapshots(_id, criteria));
                case 11 or 12:
                    return await QueryTagAsync(Tags[_random.Next(Tags.Length)]);
                default:
                    return await AskAsync(new LoadSnapshot(_id, criteria, long.MaxValue));
            }
        }

        /// <summary>It writes first, because only Paxi lists an ID whose events are all deleted.</summary>
        public async Task<string> FinishAsync()
        {
            await _entity!.PersistAsync(NextEvent());
            var ids = await app.RunAsync(((ICurrentPersistenceIdsQuery)queries).CurrentPersistenceIds());
            return string.Join(' ', ids.Where(static id => id is ['s', 'q', 'l', ..]).Order(StringComparer.Ordinal));
        }

        private static string Describe(IEnumerable<EventEnvelope> events) => string.Join(' ', events.Select(one =>
            $"{one.PersistenceId}:{one.SequenceNr}:{one.Event}:{string.Join(',', one.Tags.Order())}"));

        private object NextEvent() => Array.FindAll(Tags, _ => _random.Next(3) == 0) is [_, ..] tags
            ? new Tagged($"e{++_highest}", tags)
            : $"e{++_highest}";

        /// <summary>The offsets of the two plugins differ, so this compares what follows the same event.</summary>
        private async Task<string> QueryTagAsync(string tag)
        {
            var query = (ICurrentEventsByTagQuery)queries;
            var all = await app.RunAsync(query.CurrentEventsByTag(tag, Offset.NoOffset()));
            var offset = all.Count == 0 ? Offset.Sequence(0) : all[_random.Next(all.Count)].Offset;
            var rest = await app.RunAsync(query.CurrentEventsByTag(tag, offset));
            return $"tag {tag}: {Describe(all)}, resumed: {Describe(rest)}";
        }

        private async Task<string> AskAsync(object request) =>
            await app.AskSnapshotStoreAsync(request) switch
            {
                LoadSnapshotResult { Snapshot: { Metadata: var metadata } found } =>
                    $"{request}: {found.Snapshot} at {metadata.SequenceNr}, {metadata.Timestamp.Ticks}",
                var reply => $"{request}: {reply.GetType().Name}",
            };
    }
}
