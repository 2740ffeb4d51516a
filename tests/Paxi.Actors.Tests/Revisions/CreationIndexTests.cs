using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>Scans for the oldest or newest key of a range use an index, which must not change any result.</summary>
public sealed class CreationIndexTests
{
    [Theory]
    [InlineData(1, StoreLimits.DefaultHistoryBytes)]
    [InlineData(2, StoreLimits.DefaultHistoryBytes)]
    [InlineData(3, 1000)]
    [InlineData(4, 0)]
    public void Results_are_the_bytes_that_sorting_the_range_gives(int seed, long historyBytes)
    {
        var random = new Random(seed);
        var (indexed, sorted) = (Create(), Create());
        for (var step = 0; step < 4000; step++)
        {
            var scan = new Scan(KeyRange.Prefix(random.Next(8) == 0 ? "a" : "a/"))
            {
                SortBy = EntryField.CreateRevision,
                Limit = 1,
                Descending = random.Next(2) == 0,
                KeysOnly = random.Next(2) == 0,
                MinCreateRevision = Bound(),
                MaxCreateRevision = Bound(),
            };
            var write = Write();
            var pair = new Put($"a/pair{step}", default);
            Func<Scan, StoreCommand> command = random.Next(200) switch
            {
                0 => read => new Conditional([], [write, pair, read], []),
                1 or 2 => _ => new DeleteRange(KeyRange.Prefix("a/p")),
                3 => _ => new Compact(indexed.Notification.Revision),

                // The missing lease rolls the transaction back after the scan.
                < 8 => read => new Conditional([], [write, read, pair with { Lease = 1 }], []),
                < 40 => read => new Conditional([], [write, read], []),
                < 120 => _ => write,
                _ => read => read,
            };

            // Every key passes this filter, but a scan that has it is never indexed.
            Assert.Equal(Execute(sorted, command(scan with { MinModRevision = 1 })), Execute(indexed, command(scan)));
        }

        Assert.Equal(sorted.Snapshot(), indexed.Snapshot());
        Assert.True(indexed.SortWork < sorted.SortWork || historyBytes == 0);

        KeyValueStore Create()
        {
            var store = new KeyValueStore();
            store.Send(new Paxi.Actors.Clients.Set("a/0", "older than revisions"u8.ToArray()));
            return store.Begin(historyBytes);
        }

        long Bound() => random.Next(2) * random.NextInt64(indexed.Notification.Revision + 2);

        StoreOperation Write()
        {
            var key = $"{(random.Next(5) == 0 ? "ab" : "a/")}{random.Next(3 * CreationIndexes.MinKeys)}";
            return random.Next(3) == 0 ? new DeleteRange(KeyRange.Of(key)) : new Put(key, new byte[random.Next(4)]);
        }
    }

    [Fact]
    public void Ten_thousand_waiters_that_follow_the_recipe_of_etcd_cost_linear_work()
    {
        const int Waiters = 10_000;
        var store = Stores.Begun();
        var oldest = new Scan(KeyRange.Prefix("job/")) { SortBy = EntryField.CreateRevision, Limit = 1 };
        var queue = new List<(string Key, long Created)>();
        for (var waiter = 0; waiter < Waiters; waiter++)
        {
            var key = $"job/{waiter * 7919 % Waiters:x}";
            var enqueued = store.Do<ConditionalResult>(new Conditional([], [new Put(key, default), oldest], []));
            Assert.Equal(queue.Count == 0 ? null : queue[^1].Key, Before(enqueued.Revision));
            queue.Add((key, enqueued.Revision));
        }

        foreach (var (key, created) in queue)
        {
            Assert.Null(Before(created));
            store.Do<DeleteResult>(new DeleteRange(KeyRange.Of(key)));
        }

        Assert.InRange(store.SortWork, Waiters, 3 * Waiters);

        string? Before(long created) => store
            .Do<ScanResult>(oldest with { Descending = true, MaxCreateRevision = created - 1 })
            .Entries.SingleOrDefault()?.Key;
    }

    [Fact]
    public void The_index_of_a_drained_queue_frees_its_memory()
    {
        var store = new MvccStore(new StoredKeys(), 1, new History(StoreLimits.DefaultHistoryBytes, 1));
        for (var key = 0; key < 10_000; key++)
        {
            store.Put(-1, BitConverter.GetBytes(key), [], lease: 0, versionLimit: 1);
            store.Commit();
        }

        var indexes = new CreationIndexes(store);
        var oldest = new Scan(KeyRange.All) { SortBy = EntryField.CreateRevision, Limit = 1 };
        while (indexes.TryFindFirst(oldest, store.Keys.Count, out var first, out _))
        {
            store.Delete(first!.Value.Number);
            store.Commit();
        }

        Assert.InRange(indexes.Capacity, CreationIndexes.MinKeys, 4 * CreationIndexes.MinKeys);
    }

    private static string Execute(KeyValueStore store, StoreCommand command)
    {
        try
        {
            var result = new WireWriter();
            store.Execute(Stores.Body(command), result);
            return Convert.ToHexString(result.WrittenSpan);
        }
        catch (InvalidCommandException refusal)
        {
            return refusal.Message;
        }
    }
}
