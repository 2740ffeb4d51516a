using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;
using static Paxi.Actors.Tests.Revisions.Stores;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>The short cuts that only thousands of keys or leases take.</summary>
public sealed class ManyKeysTests
{
    [Fact]
    public void Runs_of_neighbours_come_and_go_in_order_and_a_frozen_order_stays()
    {
        var (random, keys, model) = (new Random(1), new StoredKeys(), new SortedSet<string>(StringComparer.Ordinal));
        for (var round = 0; round < 60; round++)
        {
            var before = new WireWriter();
            keys.Write(before);
            using var frozen = keys.Capture();
            var (first, step, adds) = (random.Next(3000, 9000), random.Next(-2, 4) | 1, random.Next(5) < 3);
            foreach (var key in Enumerable.Range(0, random.Next(1500)).Select(index => $"{first + (index * step):D5}"))
            {
                if (adds && model.Add(key))
                {
                    keys.Add(Bytes(key), "v"u8);
                }
                else if (!adds && model.Remove(key))
                {
                    keys.Remove(keys.Find(Bytes(key), out _));
                }
            }

            var (numbers, parts) = (model.Select(key => keys.Find(Bytes(key), out _)).ToArray(), new WireWriter());
            var walk = keys.Between(default, default, isEndless: true);
            Assert.Equal(model.Count, walk.Count);
            Assert.True(numbers.All(expected => walk.TryNext(false, out var number) && number == expected));
            frozen.Write(parts, int.MaxValue);
            Assert.True(before.WrittenSpan.SequenceEqual(parts.WrittenSpan));

            var share = round % 2 == 0 ? 2 : 1000;
            int[] some = [.. numbers.Where(_ => random.Next(share) == 0)], shuffled = [.. some];
            random.Shuffle(shuffled);
            keys.Sort(shuffled);
            Assert.Equal(some, shuffled);
        }
    }

    [Fact]
    public void Leases_are_queued_by_deadline_and_id_whichever_are_taken_out()
    {
        var (random, queue) = (new Random(1), new LeaseQueue());
        var (leases, model) = (new Lease?[1500], new SortedSet<(long Deadline, long Id, int Number)>());
        for (var step = 0; step < 20_000; step++)
        {
            var number = model.Count > 0 && random.Next(5) == 0 ? model.Min.Number : random.Next(leases.Length);
            if (leases[number] is { } old)
            {
                queue.Remove(number);
                model.Remove((old.Deadline, old.Id, number));
                leases[number] = null;
            }
            else
            {
                var lease = new Lease(random.NextInt64(long.MinValue, long.MaxValue), 1, random.Next(20));
                queue.Add(number, lease);
                model.Add((lease.Deadline, lease.Id, number));
                leases[number] = lease;
            }

            Assert.Equal(model.Count > 0 && model.Min.Deadline <= 10 ? model.Min.Number : -1, queue.FirstUpTo(10));
        }
    }

    [Fact]
    public void Forgotten_deletes_are_dropped_a_few_at_a_time_and_as_fast_as_the_history_grows()
    {
        var store = new MvccStore(new StoredKeys(), 1, new History(StoreLimits.DefaultHistoryBytes, 1));
        var (history, changes) = (store.History, store.History.Changes);
        store.Delete([.. Enumerable.Range(0, 5000).Select(key => store.Keys.Add(Bytes($"{key:D4}"), "v"u8))]);
        store.Commit();
        Put("small", 1);
        history.Compact(store.Revision);
        store.Commit();
        Assert.InRange(history.Deleted.Count, 4990, 4999);

        for (var write = 0; history.Deleted.Count > 0; write++)
        {
            var held = changes.BytesFrom(changes.FirstRetained);
            Put($"large{write}", 10_000);
            Assert.True(history.Deleted.Count == 0 || changes.BytesFrom(changes.FirstRetained) <= held);
        }

        Assert.Equal(changes.First, changes.FirstRetained);

        void Put(string key, int bytes)
        {
            store.Put(-1, Bytes(key), new byte[bytes], 0, 1);
            store.Commit();
        }
    }

    [Fact]
    public void A_large_transaction_that_fails_at_its_end_is_undone()
    {
        var store = Begun();
        store.Do<LeaseResult>(new GrantLease(TimeSpan.FromSeconds(1)) { Id = 1 });
        for (var key = 0; key < 3000; key++)
        {
            store.Put($"k{key}", key % 500 == 0 ? 50_000 : 10, lease: key % 2);
        }

        var failing = new Conditional([], [new DeleteRange(KeyRange.Prefix("k")), new Put("a", default) { Lease = 2 }], []);
        store.Refuses(StoreFault.NoSuchLease, failing);
        store.Refuses(StoreFault.NoSuchLease, failing);
        store.Do<StoreResult>(new RevokeLease(1));
        Assert.Equal(1500, store.Count);
    }
}
