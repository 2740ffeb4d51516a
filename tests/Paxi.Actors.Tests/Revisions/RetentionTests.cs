using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>The commands of <see cref="FeatureLevel.Retention"/> in the store alone.</summary>
public sealed class RetentionTests
{
    private static readonly TrimVersions NextStep = new(StoreLimits.MaxOldVersionBytes);

    [Theory]
    [InlineData(23)]
    [InlineData(24)]
    [InlineData(25)]
    [InlineData(26)]
    public void Bytes_that_earlier_releases_let_into_the_log_are_refused_in_their_words(byte code)
    {
        foreach (var store in new[] { new KeyValueStore(), Stores.Begun() })
        {
            byte[] body = [code, 2, 2, 2];
            Assert.False(store.IsReadOnly(body));
            var fault = Assert.Throws<InvalidCommandException>(() => store.Execute(body, new WireWriter()));
            Assert.Equal($"{code} is not a command of the key-value store", fault.Message);
        }
    }

    [Fact]
    public void Form_3_is_written_only_after_a_change_and_its_samples_stay_readable()
    {
        var store = new KeyValueStore();
        Write(store, "k", 1, times: 3);
        var plain = store.Snapshot();
        store.Do<RetentionResult>(new GetRetention());
        store.Refuses(StoreFault.NotBegun, new SetRetention { MaxVersions = 1, HistoryBytes = 1 });
        store.Refuses(StoreFault.NotBegun, new BumpRevision(9));
        Assert.Equal(plain, store.Snapshot());

        store.Do<RetentionResult>(new SetRetention { MaxVersions = 2, MaxOldVersionBytes = 99 });
        AssertSample("010003" + "020264000000" + "01016B0201000100", store, new(null, 2, 99, 2, false));

        store.Begin(50).Do<StoreResult>(new BumpRevision(9));
        AssertSample(
            "010003" + "020264090000" + "010002" + "09093200000800" + "00" + "01016B010101000201000100",
            store, new(50, 2, 99, 2, false) { Revision = 9 });

        var later = Assert.Throws<WireFormatException>(() => store.ReadSnapshot(new byte[] { 1, 0, 3, 99 }));
        Assert.Contains("feature level 99", later.Message, StringComparison.Ordinal);

        static void AssertSample(string sample, KeyValueStore store, RetentionResult expected)
        {
            Assert.Equal(sample, Convert.ToHexString(store.Snapshot()));
            var read = new KeyValueStore();
            read.ReadSnapshot(Convert.FromHexString(sample));
            Assert.Equal(expected, read.Do<RetentionResult>(new GetRetention()));
        }
    }

    [Fact]
    public void Old_versions_stay_within_their_limit_and_leave_the_rest_to_new_keys()
    {
        var store = new KeyValueStore { MaxContentBytes = 1 << 20 };
        Fill();
        Assert.Equal(Outcome.Failed, store.Send(new Set("new", new byte[600_000])).Outcome);

        store.Do<RetentionResult>(new TrimVersions(1 << 18));
        Fill();
        Assert.InRange(store.Do<RetentionResult>(new TrimVersions(1 << 19)).OldVersionBytes, 1 << 17, 1 << 18);
        Assert.Equal(Outcome.Done, store.Send(new Set("new", new byte[600_000])).Outcome);

        void Fill()
        {
            for (var write = 0; write < 2000; write++)
            {
                Write(store, $"k{write % 100}", 1000);
            }
        }
    }

    [Fact]
    public void A_store_that_is_restored_in_the_middle_of_trimming_goes_on_alike()
    {
        var (store, keys) = (new KeyValueStore(), StoreLimits.TrimmedKeys + 10);
        for (var key = 0; key < keys; key++)
        {
            Write(store, $"{key:d5}", key == keys - 1 ? 5000 : 1, times: 3);
        }

        Assert.True(store.Do<RetentionResult>(new SetRetention { MaxVersions = 2 }).IsTrimming);
        var twin = new KeyValueStore();
        twin.ReadSnapshot(store.Snapshot());
        foreach (var each in new[] { store, twin })
        {
            Assert.Equal(3, each.Send(new GetHistory($"{keys - 1}")).Versions!.Count);
            Assert.Equal(new(null, 2, 1L << 40, (2 * (keys - 1)) + 5002, false), each.Do<RetentionResult>(NextStep));
        }

        Assert.Equal(store.Snapshot(), twin.Snapshot());
    }

    [Fact]
    public void A_smaller_history_forgets_the_oldest_revisions_and_a_larger_one_keeps_more()
    {
        var (store, small) = (Stores.Begun(), Stores.Begun(1000));
        Write(store, "k", 100, times: 50);
        Write(small, "k", 100, times: 50);
        Assert.Equal(1000, store.Do<RetentionResult>(new SetRetention { HistoryBytes = 1000 }).HistoryBytes);
        var status = store.Do<StoreStatus>(new GetStoreStatus());
        Assert.Equal(small.Do<StoreStatus>(new GetStoreStatus()), status);

        store.Do<RetentionResult>(new SetRetention { HistoryBytes = 1 << 20 });
        Write(store, "k", 100, times: 50);
        Assert.Equal(status.OldestRevision, store.Do<StoreStatus>(new GetStoreStatus()).OldestRevision);
    }

    [Fact]
    public void A_bump_compacts_everything_and_no_lease_ID_of_the_lost_future_comes_again()
    {
        var store = Stores.Begun();
        store.Put("kept");
        var copy = store.Snapshot();
        var lost = Grant(store, 50);

        store.ReadSnapshot(copy);
        Assert.Equal(1000, store.Do<StoreResult>(new BumpRevision(1000)).Revision);
        Assert.Empty(Grant(store, 50).Intersect(lost));
        Assert.True(store.Do<StoreRefusal>(new ReadChanges([KeyRange.All], 3)).IsReset);
        store.Refuses(StoreFault.Compacted, new Scan(KeyRange.All) { Revision = 2 });
        Assert.Single(store.Do<ScanResult>(new Scan(KeyRange.All) { Revision = 1000 }).Entries);

        // It never goes back, and still ends a watch that is up to date.
        Assert.Equal(1002, store.Do<StoreResult>(new BumpRevision(5)).Revision);
        Assert.True(store.Do<StoreRefusal>(new ReadChanges([KeyRange.All], 1001)).IsReset);
        Assert.Equal(50, store.Notification.Leases);
    }

    [Fact]
    public void Leases_that_one_command_cannot_end_are_not_renewed_and_end_with_the_next_tick()
    {
        var store = Stores.Begun();
        var ids = Grant(store, StoreLimits.EndsPerTick + 5);
        store.Put("leased", lease: ids.Max());
        store.Do<StoreResult>(new BumpRevision(1000) { ExpiresLeases = true });
        store.ReadSnapshot(store.Snapshot());

        Assert.Equal([TimeSpan.Zero], store.Do<RenewResult>(new RenewLeases([ids.Max()])).TimesToLive);
        Assert.Equal((0, 0), (store.Tick(0).Leases, store.Count));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Under_random_changes_a_twin_from_a_frozen_snapshot_has_the_same_state(int seed)
    {
        var (random, store) = (new Random(seed), Stores.Begun(4000));
        for (var round = 0; round < 40; round++)
        {
            var (twin, part) = (new KeyValueStore(), new WireWriter());
            var commands = Enumerable.Range(0, 40).Select(_ => Next()).ToArray();
            using (var frozen = store.BeginSnapshot())
            {
                var results = Array.ConvertAll(commands, command => Stores.Show(store.Send(command)));
                while (frozen.Write(part, 100))
                {
                }

                using var target = twin.BeginRestore();
                foreach (var piece in part.ToArray().Chunk(round % 2 == 0 ? 3 : 5000))
                {
                    target.Add(piece);
                }

                target.Complete();
                Assert.Equal(results, commands.Select(command => Stores.Show(twin.Send(command))));
            }

            Assert.Equal(store.Snapshot(), twin.Snapshot());
            var retention = store.Do<RetentionResult>(new GetRetention());
            var histories = Enumerable.Range(0, 8).Select(key => Stored($"k{key}")).ToArray();
            var old = histories.Sum(static all => all.Sum(Size) - (all.Count == 0 ? 0 : Size(all[^1])));
            Assert.Equal(old, retention.OldVersionBytes);
            Assert.InRange(old, 0, retention.MaxOldVersionBytes ?? long.MaxValue);
            Assert.All(histories, all => Assert.InRange(all.Count, 0, retention.MaxVersions));
        }

        // GetHistory omits the versions that are compacted.
        IReadOnlyList<ReadOnlyMemory<byte>> Stored(string key)
        {
            var versions = new WireWriter();
            store.VersionsOf(new ObjectKey(key)).Write(versions);
            return KeyValueCodec.ReadResult(new GetHistory(key), versions.WrittenMemory).Versions!;
        }

        static long Size(ReadOnlyMemory<byte> value) => BufferWriting.SizeOfBytes(value.Length);

        Command Next() => random.Next(40) switch
        {
            0 => new SetRetention { MaxVersions = random.Next(1, 30) },
            1 => new SetRetention { MaxOldVersionBytes = random.Next(30_000), HistoryBytes = random.Next(20_000) },
            2 => new TrimVersions(random.Next(60_000)),
            3 => new BumpRevision(random.Next(100_000)),
            4 => new Delete($"k{random.Next(8)}"),
            5 => new Conditional(
                [], [new Put($"k{random.Next(8)}", new byte[9]), new Put("no", default) { Lease = 1 }], []),
            _ => new Set($"k{random.Next(8)}", new byte[random.Next(6) == 0 ? 5000 : random.Next(200)]),
        };
    }

    private static long[] Grant(KeyValueStore store, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1))).Id)];

    private static void Write(KeyValueStore store, string key, int bytes, int times = 1)
    {
        while (times-- > 0)
        {
            store.Send(new Set(key, new byte[bytes]));
        }
    }
}
