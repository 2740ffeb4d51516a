using Akka.Persistence;
using Akka.Persistence.Journal;
using Paxi.Actors.Store;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Collection(nameof(PluginFixture))]
[Trait("Category", "medium")]
public sealed class PersistenceIdQueryTests(PluginFixture fixture) : IAsyncLifetime
{
    private readonly string _root = $"{Guid.NewGuid():N}/";
    private readonly Line _line = new(fixture.Store);
    private Application _app = null!;

    public async Task InitializeAsync() => _app = await Application.StartAsync(
        akka => akka.WithPaxiPersistence(new PaxiPersistenceOptions { Client = _line, Prefix = _root }));

    public async Task DisposeAsync() => await _app.DisposeAsync();

    [Fact]
    public async Task EachIdWithAJournalIsListedWithoutReadingAllItsKeys()
    {
        string[] ids = ["%tags", "%offset", .. PluginFixture.AwkwardNames];
        await Task.WhenAll(ids.Select(PersistAsync));
        await (await _app.RecoverAsync("A")).DeleteAsync(1);
        await (await _app.RecoverAsync("a")).PersistEach([.. Enumerable.Repeat(new Tagged("e", ["highest"]), 1000)])
            .ExpectStoredAsync(1000);
        await (await _app.RecoverAsync("none")).Do(actor => actor.SaveSnapshot(0)).ExpectAsync<SaveSnapshotSuccess>();
        foreach (var numbers in Enumerable.Range(2000, 5000).Chunk(1000))
        {
            await PutAsync(numbers.Select(static number => $"a/events/{number:D19}"));
        }

        await fixture.Store.SetAsync($"{_root}another-application/a/highest", "0000000000000000001");

        _line.Replies.Clear();
        var listed = await _app.RunAsync(_app.Queries.CurrentPersistenceIds());
        Assert.Equal(ids.Order(StringComparer.Ordinal), listed.Order(StringComparer.Ordinal));
        Assert.InRange(_line.Replies.Sum(static reply => (reply.Store as ScanResult)?.Entries.Count ?? 0), 1, 4999);
    }

    [Fact]
    public async Task OneRoundTripListsManyIds()
    {
        string[] keys = [.. Enumerable.Range(1, 70).Select(static number => $"events/{number:D19}"), "highest"];
        await Task.WhenAll(Enumerable.Range(0, 50).Select(id => PutAsync(keys.Select(key => $"{id}/{key}"))));
        _line.Replies.Clear();
        Assert.Equal(50, (await _app.RunAsync(_app.Queries.CurrentPersistenceIds())).Count);
        Assert.InRange(_line.Replies.Count, 1, 7);
    }

    [Fact]
    public async Task ALiveQueryReportsEachIdOnceAlsoAcrossACompaction()
    {
        using var timeout = new CancellationTokenSource(Eventually.WaitTimeout);
        await using var ids = new PersistenceIdList(_line, _root).ReadAsync(isLive: true, timeout.Token)
            .GetAsyncEnumerator();
        string[] names = ["a", "b", "c", new('x', 800), "d", "e"];
        foreach (var (index, name) in names.Index())
        {
            await Task.WhenAll(names[..index].Select(PersistAsync));
            await PersistAsync(name);
            await (name is "b" or "d" ? fixture.CompactAsync() : Task.CompletedTask);
            Assert.True(await ids.MoveNextAsync());
            Assert.Equal(name, ids.Current);
        }
    }

    [Fact]
    public async Task FiniteQueriesCompleteWithoutFurtherDemand()
    {
        await (await _app.RecoverAsync("a")).PersistAsync(new Tagged("e", ["t"]));
        await _app.CompletesAfterOneAsync(_app.Queries.CurrentPersistenceIds());
        await _app.CompletesAfterOneAsync(_app.Queries.CurrentEventsByTag("t", null));
        await _app.CompletesAfterOneAsync(_app.Queries.CurrentEventsByPersistenceId("a", 0, long.MaxValue));
        await _app.CompletesAfterOneAsync(_app.Queries.EventsByPersistenceId("a", 0, 1));
    }

    private Task<ConditionalResult> PutAsync(IEnumerable<string> keys) =>
        fixture.Store.TransactIfAsync([], [.. keys.Select(key => new Put(_root + key, default))], []);

    private async Task PersistAsync(string id) => await (await _app.RecoverAsync(id)).PersistAsync("e");
}
