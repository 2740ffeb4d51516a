using Akka.Actor;
using Akka.Persistence;
using Akka.Streams.Dsl;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Persistence;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Collection(nameof(PluginFixture))]
[Trait("Category", "medium")]
public sealed class JournalTests(PluginFixture fixture) : IDisposable
{
    private readonly string _id = Guid.NewGuid().ToString("N");

    private Application App => fixture.App;

    public void Dispose() => fixture.Line.Intercept = null;

    [Theory]
    [InlineData(long.MaxValue, long.MaxValue, "1:a 2:b 3:c 4:d ")]
    [InlineData(2, long.MaxValue, "1:a 2:b ")]
    [InlineData(4, 1, "1:a ")]
    [InlineData(4, 0, "")]
    [InlineData(0, 4, "")]
    public async Task AReplayKeepsItsBoundsAndReportsTheHighestSequenceNumber(long to, long max, string events)
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistAsync("a", "b", "c");
        await entity.PersistAsync("d");
        var recovery = new Recovery(SnapshotSelectionCriteria.None, to, max);
        Assert.Equal($"{events}highest:4", await App.ReplayAsync(_id, recovery));
    }

    [Fact]
    public async Task ABatchIsOneCommandAndPersistAllIsOneKey()
    {
        var entity = await App.RecoverAsync(_id);
        var commands = 0;
        fixture.Line.Intercept = command =>
        {
            Interlocked.Add(ref commands, command is Scan or Conditional ? 1 : 0);
            return null;
        };
        await entity.PersistAsync(Numbers(3000));
        await entity.PersistEach(Numbers(100)).ExpectStoredAsync(100);
        Assert.Equal((2, 101), (commands, await fixture.CountAsync($"{_id}/events/")));
    }

    [Fact]
    public async Task TheHighestSequenceNumberSurvivesDeletion()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.DeleteAsync(long.MaxValue);
        await entity.PersistAsync("a", "b", "c");
        await entity.DeleteAsync(1);
        Assert.Equal("2:b 3:c highest:3", await App.ReplayAsync(_id));
        await entity.DeleteAsync(long.MaxValue);
        Assert.Equal(1, await fixture.CountAsync(_id));
        await (await App.RecoverAsync(_id)).PersistAsync("d");
        Assert.Equal("4:d highest:4", await App.ReplayAsync(_id));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task AJournalMayExceedEveryLimitOfACommand()
    {
        object[] events = [.. Numbers(26_000), .. Enumerable.Repeat(new byte[900_000], 3)];
        var entity = await App.RecoverAsync(_id);
        await entity.PersistEach(events).ExpectStoredAsync(events.Length);
        Assert.Equal(
            events.Select((one, index) => $"{index + 1}:{one}"), (await App.RecoverAsync(_id)).Recovered[..^1]);
        await entity.DeleteAsync(events.Length);
        Assert.Equal(1, await fixture.CountAsync(_id));
    }

    [Fact]
    public async Task PersistenceIdsNeverShareKeys()
    {
        var ids = PluginFixture.AwkwardNames;
        foreach (var (index, id) in ids.Index())
        {
            var entity = await App.RecoverAsync(id);
            await entity.Do(actor => actor.SaveSnapshot(index)).ExpectAsync<SaveSnapshotSuccess>();
            await entity.PersistAsync(index);
        }

        foreach (var (index, id) in ids.Index())
        {
            var entity = await App.RecoverAsync(id);
            Assert.Equal([$"snapshot:0:{index}", $"1:{index}", "highest:1"], entity.Recovered);
            await entity.DeleteAsync(long.MaxValue);
            await entity.Do(actor => actor.DeleteSnapshots(SnapshotSelectionCriteria.Latest))
                .ExpectAsync<DeleteSnapshotsSuccess>();
        }
    }

    [Fact]
    public async Task OnlyTheWriteThatCannotBeEncodedIsRejected()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistEach("a", new byte[1 << 20], "c").ExpectStoredAsync(1);
        Assert.IsType<NotSupportedException>((await entity.ExpectAsync<Entity.Rejected>()).Cause);
        await entity.ExpectStoredAsync(1);
        await entity.Persist("d", new Unserializable()).ExpectAsync<Entity.Rejected>();
        await entity.ExpectAsync<Entity.Rejected>();
        await entity.PersistAsync("f");
        Assert.Equal("1:a 3:c 6:f highest:6", await App.ReplayAsync(_id));
    }

    [Fact]
    public async Task AnEventAdapterThatThrowsLeavesNoGap()
    {
        await (await App.RecoverAsync(_id)).Persist(new PluginFixture.Words("")).ExpectAsync<Entity.Failed>();
        Assert.Equal("highest:0", await App.ReplayAsync(_id));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ASecondWriterIsStoppedEvenAfterADeletionOrARejection(bool isRejected)
    {
        var (first, second) = (await App.RecoverAsync(_id), await App.RecoverAsync(_id));
        await first.PersistAsync("a");
        await first.DeleteAsync(1);
        var failed = await second.PersistEach(isRejected ? new Unserializable() : "x", "y")
            .ExpectAsync<Entity.Failed>();
        Assert.Contains("Another writer", failed.Cause.Message, StringComparison.Ordinal);
        await second.Actor.WatchAsync().WaitAsync(Eventually.WaitTimeout);
        await first.PersistAsync("b");
        Assert.Equal("2:b highest:2", await App.ReplayAsync(_id));
    }

    [Theory]
    [InlineData(true, "1:a 2:b highest:2")]
    [InlineData(false, "1:new highest:1")]
    public async Task AnUnknownOutcomeIsAFailureAndTheDelayedWriteDamagesNothing(bool arrivesFirst, string journal)
    {
        var entity = await App.RecoverAsync(_id);
        var delayed = fixture.WithholdAsync(static command => command is Conditional);
        var failed = await entity.Persist("a", "b").ExpectAsync<Entity.Failed>();
        Assert.IsType<PaxiUnknownOutcomeException>(failed.Cause);
        entity = await App.RecoverAsync(_id);
        if (arrivesFirst)
        {
            await fixture.Store.SendAsync(await delayed);
            await entity.Persist("new").ExpectAsync<Entity.Failed>();
        }
        else
        {
            await entity.PersistAsync("new");
            await fixture.Store.SendAsync(await delayed);
        }

        Assert.Equal(journal, await App.ReplayAsync(_id));
    }

    [Fact]
    public async Task ADelayedDeletionSparesLaterEvents()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistAsync("a");
        var delayed = fixture.WithholdAsync(static command => command is DeleteRange);
        await entity.Do(actor => actor.DeleteMessages(long.MaxValue)).ExpectAsync<DeleteMessagesFailure>();
        await entity.PersistAsync("b");
        await fixture.Store.SendAsync(await delayed);
        Assert.Equal("2:b highest:2", await App.ReplayAsync(_id));
    }

    [Fact]
    public async Task ARecoveryWaitsForAWriteInProgress()
    {
        var entity = await App.RecoverAsync(_id);
        Task<string> replay = null!;
        fixture.Before(static command => command is Conditional, async () =>
        {
            replay = App.ReplayAsync(_id);
            await App.ReplayAsync("another");
            await App.ReplayAsync("another");
        });
        await entity.PersistAsync("a");
        Assert.Equal("1:a highest:1", await replay);
    }

    [Fact]
    public async Task ARecoveryThatADeletionOvertakesFails()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistEach([.. Enumerable.Repeat(new byte[900_000], 4)]).ExpectStoredAsync(4);
        fixture.Before(static command => command is Conditional { When.Count: 1 }, () => entity.DeleteAsync(3));
        var failed = await new Entity(App.System, _id).ExpectAsync<Entity.Failed>();
        Assert.Contains("deleted during its recovery", failed.Cause.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task ARecoveryThatMissesTheSnapshotOfDeletedEventsFails(long deleted)
    {
        var old = await App.RecoverAsync(_id);
        await old.PersistAsync("a", "b");
        fixture.Before(static command => command is Conditional { Then.Count: 1 }, async () =>
        {
            await old.Do(actor => actor.SaveSnapshot("ab")).ExpectAsync<SaveSnapshotSuccess>();
            await old.DeleteAsync(deleted);
        });
        var failed = await new Entity(App.System, _id).ExpectAsync<Entity.Failed>();
        Assert.Contains("replaced by a snapshot", failed.Cause.Message, StringComparison.Ordinal);
        Assert.Equal("snapshot:2:ab highest:2", await App.ReplayAsync(_id));
        await App.RecoverAsync(_id, new Recovery(SnapshotSelectionCriteria.None));
        await App.RecoverAsync(_id, new Recovery(SnapshotSelectionCriteria.Latest, 1));
    }

    [Fact]
    public async Task AnActorWhoseJournalWasRemovedIsStopped()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistAsync("a");
        await fixture.Store.DeleteRangeAsync(KeyRange.Prefix($"akka/persistence/{_id}/"));
        await entity.Persist("b").ExpectAsync<Entity.Failed>();
        Assert.Equal("highest:0", await App.ReplayAsync(_id));
    }

    [Fact]
    public async Task ACancelledLiveQueryCancelsItsWatch()
    {
        var watching = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        fixture.Line.OnSend = (sent, cancellation) => _ = sent is Conditional && watching.TrySetResult(cancellation);
        var query = App.Queries.EventsByPersistenceId(_id, 0, long.MaxValue).Select(static one => one.Event)
            .RunWith(Sink.First<object>(), App.System);
        var token = await watching.Task.WaitAsync(Eventually.WaitTimeout);
        await (await App.RecoverAsync(_id)).PersistAsync("a");
        Assert.Equal("a", await query.WaitAsync(Eventually.WaitTimeout));
        await Eventually.TrueAsync(() => token.IsCancellationRequested);
    }

    [Fact]
    public async Task ALiveQueryFollowsAdaptedEventsAcrossACompaction()
    {
        var entity = await App.RecoverAsync(_id);
        await entity.PersistAsync("a", "b");
        fixture.Before(static command => command is Conditional { Then.Count: 1 }, async () =>
        {
            await entity.PersistAsync("c");
            await fixture.CompactAsync();
        });
        var seen = await App.Queries.EventsByPersistenceId(_id, 2, 4).Select(envelope =>
        {
            if (envelope.Event is "c")
            {
                entity.Persist(new PluginFixture.Words("d e"), "f");
            }

            return $"{envelope.SequenceNr}:{envelope.Event}";
        }).RunWith(Sink.Seq<string>(), App.System).WaitAsync(Eventually.WaitTimeout);
        Assert.Equal("2:b 3:c 4:d-v2 4:e-v2", string.Join(' ', seen));
        Assert.Equal("1:a 2:b 3:c 4:d-v2 4:e-v2 5:f highest:5", await App.ReplayAsync(_id));
    }

    [Fact]
    public async Task AFullStoreRecoversAndDeletesAndThenAcceptsWritesAgain()
    {
        await using var replica = await PluginFixture.StartReplicaAsync("paxos", "store.quota = 2m");
        await using var app = await Application.StartAsync(
            akka => akka.WithPaxiPersistence(new PaxiPersistenceOptions { Client = replica.Client }));
        var entity = await app.RecoverAsync(_id);
        await entity.Do(actor => actor.SaveSnapshot(new byte[600_000])).ExpectAsync<SaveSnapshotSuccess>();
        await Eventually.TrueAsync(async () => !await WritesAsync(100_000));

        // Akka's default circuit breaker would open after ten failures in a row.
        var writers = await Task.WhenAll(Enumerable.Range(0, 12).Select(index => app.RecoverAsync($"{index}")));
        foreach (var writer in writers)
        {
            var failed = await writer.Persist(new byte[1_000_000]).ExpectAsync<Entity.Failed>();
            Assert.Contains("the store is full", failed.Cause.Message, StringComparison.Ordinal);
        }

        entity = await app.RecoverAsync(_id);
        await entity.DeleteAsync(long.MaxValue);
        await entity.Do(actor => actor.DeleteSnapshot(0)).ExpectAsync<DeleteSnapshotSuccess>();
        Assert.Equal(1, await replica.Client.CountAsync(KeyRange.All));
        await Eventually.TrueAsync(() => WritesAsync(1_000_000));

        async Task<bool> WritesAsync(int bytes) =>
            await (await app.RecoverAsync(_id, Recovery.None)).Persist(new byte[bytes]).ExpectAsync<object>() is long;
    }

    private static object[] Numbers(int count) => [.. Enumerable.Range(0, count).Select(static number => $"{number}")];

    private sealed class Unserializable
    {
        public int Value => throw new NotSupportedException(ToString());
    }
}
