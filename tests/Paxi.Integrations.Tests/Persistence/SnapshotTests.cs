using Akka.Persistence;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Collection(nameof(PluginFixture))]
[Trait("Category", "medium")]
public sealed class SnapshotTests(PluginFixture fixture) : IDisposable
{
    private static readonly byte[] Large = [.. Enumerable.Range(0, 1_700_000).Select(static at => (byte)(at % 251))];

    private readonly string _id = Guid.NewGuid().ToString("N");

    public void Dispose() => fixture.Line.Intercept = null;

    [Fact]
    public async Task ASnapshotMayExceedTheValueLimitAndLeavesNothingWhenItIsReplaced()
    {
        Assert.Null(await LoadAsync());
        Assert.IsType<SaveSnapshotSuccess>(await SaveAsync(1, Large));
        AssertLarge(await LoadAsync());
        await SaveAsync(1, "small");
        Assert.Equal("small", await LoadAsync());
        Assert.Equal(1, await fixture.CountAsync(_id));
    }

    [Fact]
    public async Task ASaveThatEndsAtAnyCommandIsNeverLoadedAndLeavesNoChunks()
    {
        await SaveAsync(1, "old");
        for (var passing = 0; ; passing++)
        {
            var (left, delayed) = (passing, new List<Command>());
            fixture.Line.Intercept = command =>
            {
                if (command is not (Put or Conditional) || left-- > 0)
                {
                    return null;
                }

                delayed.Add(command);
                return Task.FromResult(Line.Lost);
            };
            var outcome = await SaveAsync(1, Large);
            fixture.Line.Intercept = null;
            if (outcome is SaveSnapshotSuccess)
            {
                Assert.Equal(5, passing);
                return;
            }

            Assert.Equal("old", await LoadAsync());
            await SaveAsync(1, "old");
            await fixture.Store.SendAsync(delayed[0]);
            Assert.Equal("old", await LoadAsync());
            Assert.Equal(0, await fixture.CountAsync($"{_id}/chunks/"));
            await fixture.App.AskSnapshotStoreAsync(new DeleteSnapshots(_id, new SnapshotSelectionCriteria(0)));
            Assert.Equal(1, await fixture.CountAsync(_id));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AnUnansweredCommitKeepsAllChunksOrNone(bool isExecuted)
    {
        fixture.Line.Intercept = command => command is Conditional { When.Count: 2 } ? LoseAsync(command) : null;
        Assert.IsType<SaveSnapshotFailure>(await SaveAsync(1, Large));
        Assert.Equal(isExecuted, await LoadAsync() is not null);
        Assert.Equal(isExecuted ? 4 : 0, await fixture.CountAsync(_id));

        async Task<Reply> LoseAsync(Command command)
        {
            await (isExecuted ? fixture.Store.SendAsync(command) : Task.CompletedTask);
            return Line.Lost;
        }
    }

    [Fact]
    public async Task ADelayedSaveOrDeletionSparesALaterSnapshot()
    {
        var save = fixture.WithholdAsync(static command => command is Conditional);
        Assert.IsType<SaveSnapshotFailure>(await SaveAsync(1, "delayed"));
        await SaveAsync(1, "deleted");
        var deletion = fixture.WithholdAsync(static command => command is Conditional);
        await fixture.App.AskSnapshotStoreAsync(new DeleteSnapshots(_id, SnapshotSelectionCriteria.Latest));
        await SaveAsync(1, "later");
        await fixture.Store.SendAsync(await save);
        await fixture.Store.SendAsync(await deletion);
        Assert.Equal("later", await LoadAsync());
        Assert.Equal(1, await fixture.CountAsync(_id));
    }

    [Fact]
    public async Task ALoadStartsAgainWhenItsSnapshotIsReplaced()
    {
        await SaveAsync(1, Large);
        fixture.Before(
            static command => command is Scan scan && scan.Range.Start.Span.IndexOf("/chunks/"u8) > 0,
            () => SaveAsync(1, "new"));
        Assert.Equal("new", await LoadAsync());
    }

    [Fact]
    public async Task AMissingChunkFailsTheRecovery()
    {
        await SaveAsync(1, "old");
        await SaveAsync(2, Large);
        await fixture.Store.DeleteRangeAsync(KeyRange.Prefix($"akka/persistence/{_id}/chunks/"));
        var failed = await new Entity(fixture.App.System, _id).ExpectAsync<Entity.Failed>();
        Assert.Contains("a chunk is missing", failed.Cause.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AllFourBoundsSelectAmongSeveralPages()
    {
        await Task.WhenAll(Enumerable.Range(1, 70).Select(number => SaveAsync(number, $"{number}")));
        Assert.Equal("2", await LoadAsync(new(70, TimeOf(2))));
        Assert.Null(await LoadAsync(new(70, TimeOf(2), 3)));
        Assert.Null(await LoadAsync(new(2, TimeOf(70), 0, TimeOf(3))));
        Assert.Null(await LoadAsync(new(-1)));
        await fixture.App.AskSnapshotStoreAsync(new DeleteSnapshots(_id, new(69, TimeOf(70), 2)));
        Assert.Equal(("70", "1"), (await LoadAsync(), await LoadAsync(new(69))));
    }

    private static DateTime TimeOf(long number) => DateTime.UnixEpoch.AddDays(number);

    private static void AssertLarge(object? snapshot) =>
        Assert.True(Large.AsSpan().SequenceEqual(Assert.IsType<byte[]>(snapshot)));

    private Task<object> SaveAsync(long number, object snapshot) =>
        fixture.App.AskSnapshotStoreAsync(new SaveSnapshot(new(_id, number, TimeOf(number)), snapshot));

    private async Task<object?> LoadAsync(SnapshotSelectionCriteria? criteria = null)
    {
        var load = new LoadSnapshot(_id, criteria ?? SnapshotSelectionCriteria.Latest, long.MaxValue);
        return Assert.IsType<LoadSnapshotResult>(await fixture.App.AskSnapshotStoreAsync(load)).Snapshot?.Snapshot;
    }
}
