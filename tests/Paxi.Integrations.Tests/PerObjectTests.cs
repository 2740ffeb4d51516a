using Microsoft.Extensions.Caching.Distributed;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Caching;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>The real client's leases, and the cache, on a protocol in which each key has its own log.</summary>
[Trait("Category", "processes")]
public sealed class PerObjectTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly byte[] Value = [1];
    private static readonly LockRecord HeldRecord = new(7, IsHeld: true, 1, Write: 1, Hour, 0, Version: 1, default);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ScansOfKeysAndTheStartOfAWatchReadNoValuesButThoseOfLocks(bool listsRecords)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        for (var key = 0; key < 100; key++)
        {
            var record = key % 2 == 0 ? HeldRecord : HeldRecord.Released();
            await replica.Client.PutAsync(new Put($"doc/{key}", "text"));
            await replica.Client.SetAsync($"doc/{key}/.lock/state", record.ToBytes());
        }

        var (line, range) = (new Line(replica.Client), KeyRange.Prefix("doc/"));
        line.Intercept = command => command is ScanKeys && !listsRecords ? ListWithoutValuesAsync(command) : null;
        IPaxiClient client = line;
        Assert.Equal(150, (await client.ScanPageAsync(new Scan(range) { CountOnly = true })).Count);
        Assert.Equal(listsRecords, line.Replies.Count < 10);
        var page = await client.ScanPageAsync(new Scan(range) { KeysOnly = true, Descending = true, Limit = 3 });
        Assert.Equal(["doc/99", "doc/98/.lock/state", "doc/98"], page.Entries.Select(static entry => entry.Key));

        await using var batches = client.WatchBatchesAsync(range, new WatchOptions()).GetAsyncEnumerator();
        await batches.MoveNextAsync();
        Assert.All(
            line.Replies.Select(static reply => reply.Store).OfType<KeyPage>().SelectMany(static one => one.Keys),
            static key => Assert.True(LockEntries.IsRecordKey(key.Key) || key.Entry is not { Value.IsEmpty: false }));

        // The watch knows each lock, so neither a renewal nor the delete of a released record is a change.
        for (var key = 0; key < 100; key += 2)
        {
            await replica.Client.SetAsync($"doc/{key}/.lock/state", (HeldRecord with { Write = 2 }).ToBytes());
            await replica.Client.DeleteAsync($"doc/{key + 1}/.lock/state");
        }

        await replica.Client.DeleteAsync("doc/0");
        await batches.MoveNextAsync().AsTask().WaitAsync(Eventually.WaitTimeout);
        Assert.Equal("doc/0", Assert.Single(batches.Current.Changes).Key);

        // A replica of the previous release answers so.
        async Task<Reply> ListWithoutValuesAsync(Command command)
        {
            var reply = await replica.Client.SendAsync(command);
            return reply.Store is KeyPage listed
                ? reply with { Store = listed with { Keys = [.. listed.Keys.Select(WithoutValue)] } }
                : reply;
        }

        static PageKey WithoutValue(PageKey key) =>
            key.Entry is { } entry ? key with { Entry = entry with { Value = default } } : key;
    }

    [Fact]
    public async Task ARangeDeleteCountsAnOrdinaryKeyThatLooksLikeAReleasedLock()
    {
        await using var replica =
            await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"), settings: "store.revisions = off");
        await replica.Client.SetAsync("doc/copy", HeldRecord.Released().ToBytes());
        await replica.Client.SetAsync("doc/.lock/state", HeldRecord.Released().ToBytes());
        Assert.Equal(1, (await replica.Client.DeleteRangeAsync(KeyRange.Prefix("doc/"))).Deleted);
    }

    [Fact]
    public async Task AReplicaOfTheLastReleaseRefusesAWatchWithPreviousValues()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));

        // That release answers a read of changes as if it did not ask for them.
        var store = new StoreClient(
            (command, cancellation) => replica.Client.SendAsync(
                command is ReadChanges read ? read with { WantsPrevious = false } : command, cancellation),
            TimeProvider.System);
        var watch = store.Watches.BatchesAsync(KeyRange.All, new() { WantsPrevious = true }, CancellationToken.None);

        var refusal = await Assert.ThrowsAsync<StoreRefusedException>(() => watch.FirstAsync().AsTask());
        Assert.Contains("replica 1.1 runs an earlier release", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public async Task AnObserverLearnsThatADeadLeaderIsGone(string algorithm)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm));
        await using var leadership =
            await replica.Client.ElectAsync("job", "ann", new() { TimeToLive = TimeSpan.FromSeconds(3) });
        await using var states = replica.Client.ObserveElectionAsync("job").GetAsyncEnumerator();
        await states.MoveNextAsync();
        Assert.Equal("ann", states.Current?.Text);

        // Nothing renews the lock from now on.
        ((IClientLock)leadership).Detach();

        Assert.True(await states.MoveNextAsync().AsTask().WaitAsync(Eventually.WaitTimeout));
        Assert.Null(states.Current);
    }

    [Fact]
    public async Task ALeaseHasOneKeyAndDeletesItWhenItIsDisposedOf()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        var client = replica.Client;
        var lease = await client.GrantLeaseAsync(Hour);
        var put = new Put("service", Value) { Lease = lease.Id };
        Assert.Equal(StoreFault.NoSuchLease, ((await client.SendAsync(put)).Store as StoreRefusal)?.Fault);

        Assert.True((await client.TransactIfAsync([Condition.Absent("service")], [put])).Succeeded);
        Assert.Equal((lease.Id, Hour), ((await client.GetEntryAsync("service"))!.Lease, lease.TimeToLive));
        var second = await Assert.ThrowsAsync<StoreRefusedException>(() => client.PutAsync(put with { Key = "other" }));
        Assert.Contains("a lease has one key", second.Message, StringComparison.Ordinal);

        await lease.DisposeAsync();
        Assert.Null(await client.GetEntryAsync("service"));
        var late = await Assert.ThrowsAsync<StoreRefusedException>(() => client.PutAsync(put));
        Assert.Equal(StoreFault.NoSuchLease, late.Fault);
    }

    [Fact]
    public async Task ALeaseIsRenewedWithoutANewRevisionAndIsLostWithItsKey()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        var line = new Line(replica.Client);
        IPaxiClient client = line;
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromSeconds(6));
        var written = await client.PutAsync(new Put("service", Value) { Lease = lease.Id });

        await Eventually.TrueAsync(() => Task.FromResult(
            line.Replies.Any(static reply => reply.Store is ConditionalResult { Results: [PutResult] })));
        Assert.Equal(written.Revision, (await client.GetEntryAsync("service"))!.ModRevision);

        await replica.Client.DeleteAsync("service");
        await Eventually.TrueAsync(() => Task.FromResult(lease.Lost.IsCancellationRequested));
    }

    [Fact]
    public async Task TheCacheSlidesAndExpiresItsEntries()
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        var clock = new Clock();
        var cache = new PaxiCache(replica.Client, new() { Clock = clock });
        await cache.SetAsync("kept", [2]);
        await cache.SetAsync("short", Value, new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromSeconds(1) });
        await cache.SetAsync(
            "sliding", Value, new() { SlidingExpiration = Hour, AbsoluteExpirationRelativeToNow = 2 * Hour });

        clock.Now += Hour * 0.9;
        await cache.RefreshAsync("sliding");
        clock.Now += Hour * 0.9;
        Assert.Equal(Value, await cache.GetAsync("sliding"));
        Assert.Null(await cache.GetAsync("short"));
        clock.Now += Hour * 0.2;
        Assert.Null(await cache.GetAsync("sliding"));
        Assert.Equal([2], await cache.GetAsync("kept"));

        await cache.RemoveAsync("kept");
        Assert.Null(await cache.GetAsync("kept"));
        Assert.NotNull(await replica.Client.GetEntryAsync("cache/sliding/entry"));
        await Eventually.TrueAsync(async () => await replica.Client.GetEntryAsync("cache/short/entry") is null);
    }

    private sealed class Clock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UnixEpoch.AddYears(50);

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
