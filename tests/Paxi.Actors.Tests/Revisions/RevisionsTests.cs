using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Tests.StateMachines;
using Paxi.Actors.Wire;
using Xunit;
using static Paxi.Actors.Tests.Revisions.Stores;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>What the model does not reach: the beginning, stored forms, pages and limits.</summary>
public sealed class RevisionsTests
{
    /// <summary>Of <see cref="Sample"/>. Stores have such bytes on their disks: never change them.</summary>
    private const string SampleOfForm2 =
        "0100020503802001C096B102010302087FFFFFFFFFFFFFF901100000000002FAF0800000000003473BC008BF283D93207B9C8501100000"
        + "0000009896800000000000000000020161020402F9FFFFFFFFFFFFFFFF010201330131036F6C64010101000101300B0301620103030100"
        + "0132001A04016101020402F9FFFFFFFFFFFFFFFF010133010202010001310B0501620001030301000132";

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Before_revisions_begin_commands_are_refused_in_the_words_of_the_release()
    {
        var store = new KeyValueStore();
        store.Send(new Set("a", Bytes("1")));
        var put = new Put("a", default);
        store.Refuses(StoreFault.NotBegun, put);
        store.Refuses(StoreFault.NotBegun, new Conditional([], [put], []));
        var refusal = Assert.Throws<InvalidCommandException>(() => store.Execute(Body(put), new WireWriter()));
        Assert.Equal("11 is not a command of the key-value store", refusal.Message);
        Assert.Equal(new StoreStatus(0, 1, 0, 4), store.Do<StoreStatus>(new GetStoreStatus()));
        Assert.Equal([1, 1, (byte)'a', 1, 1, (byte)'1'], store.Snapshot());
    }

    [Fact]
    public void A_snapshot_of_the_release_gets_revisions_with_all_its_versions()
    {
        var store = new KeyValueStore();
        store.ReadSnapshot(new byte[] { 1, 1, (byte)'a', 2, 1, (byte)'2', 1, (byte)'1' });
        store.Begin().Begin(0);
        store.Put("a");
        var old = Assert.Single(store.Do<ScanResult>(new Scan(KeyRange.All) { Revision = 1 }).Entries);
        Assert.Equal(("2", 1, 1, 1), (old.Text, old.CreateRevision, old.ModRevision, old.Version));
        Assert.Equal(3, store.Send(new GetHistory("a")).Versions!.Count);
    }

    [Fact]
    public void The_sample_of_form_2_opens()
    {
        var (store, expected) = (new KeyValueStore(), Sample());

        // The sample is compacted, which only pads the number of its form.
        Assert.Equal($"01008200{SampleOfForm2[6..]}", Convert.ToHexString(expected.Snapshot()));
        store.ReadSnapshot(Convert.FromHexString(SampleOfForm2));
        Assert.Equal(SampleOfForm2, Convert.ToHexString(store.Snapshot()));
        Assert.Equal(new StoreNotification(5, 1, 2, false), store.Notification);
        Assert.Equal(["a", "old"], store.Do<ScanResult>(new Scan(KeyRange.All)).Entries.Select(entry => entry.Key));
        Command[] commands =
        [
            new ReadChanges([KeyRange.All], 3) { WantsPrevious = true }, new Scan(KeyRange.All) { Revision = 4 },
            new GetHistory("a"),
            new GetLease(-7) { WantsKeys = true }, new GrantLease(Second), new ListLeases(), new GetStoreStatus(),
        ];
        Assert.All(commands, command => Assert.Equal(Show(expected.Send(command)), Show(store.Send(command))));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10_000)]
    public void No_read_returns_a_value_that_was_overwritten_up_to_the_compacted_revision(int size)
    {
        var store = Begun();
        for (var version = 0; version < 4; version++)
        {
            store.Put("k", size + version);
        }

        Assert.Equal([0, 1, 2, 3], Versions());
        store.Do<StoreResult>(new Compact(4));
        Assert.Equal([2, 3], Versions());
        store.ReadSnapshot(store.Snapshot());
        Assert.Equal([2, 3], Versions());
        var changes = store.Do<ChangesResult>(new ReadChanges([KeyRange.All], 4) { WantsPrevious = true }).Changes;
        Assert.Equal([null, 2], changes.Select(change => change.Previous?.Value.Length - size));

        IEnumerable<int> Versions() => store.Send(new GetHistory("k")).Versions!.Select(value => value.Length - size);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(10_000)]
    public void A_snapshot_has_no_compacted_value_and_keeps_the_size_of_the_store(int size)
    {
        var store = Begun();
        foreach (var value in (string[])["compacted", "readable", "current"])
        {
            store.Send(new Set("k", value.PadRight(size)));
        }

        store.Do<StoreResult>(new Compact(3));
        var (snapshot, bytes) = (store.Snapshot(), store.ContentBytes);
        using var parts = store.BeginSnapshot();
        store.Put("k");
        store.Do<StoreResult>(new Compact(5));
        var captured = new System.Buffers.ArrayBufferWriter<byte>();
        while (parts.Write(captured, 16))
        {
            store.Put("other");
        }

        var restored = new KeyValueStore();
        restored.ReadSnapshot(snapshot);
        Assert.Equal(snapshot, captured.WrittenSpan.ToArray());
        Assert.Equal(-1, captured.WrittenSpan.IndexOf("compacted"u8));
        Assert.Equal(bytes, restored.ContentBytes);
        Assert.Equal(
            [Bytes("readable".PadRight(size)), Bytes("current".PadRight(size))],
            restored.Send(new GetHistory("k")).Versions!.Select(static value => value.ToArray()));
    }

    [Fact]
    public void A_full_history_hides_no_version_until_a_client_compacts()
    {
        var store = Begun(historyBytes: 4096);
        store.Put("k", 1);
        store.Put("k", 2);
        FillHistoryAndRestart();
        Assert.Equal(2, store.Send(new GetHistory("k")).Versions!.Count);

        store.Do<StoreResult>(new Compact(store.Notification.Revision));
        FillHistoryAndRestart();
        Assert.Single(store.Send(new GetHistory("k")).Versions!);

        void FillHistoryAndRestart()
        {
            var before = store.Notification.Revision;
            for (var write = 0; write < 100; write++)
            {
                store.Put("other", 100);
            }

            Assert.True(store.Do<StoreStatus>(new GetStoreStatus()).OldestRevision > before);
            store.ReadSnapshot(store.Snapshot());
        }
    }

    [Fact]
    public void A_later_form_is_named() => Assert.Contains(
        "form 4",
        Assert.Throws<WireFormatException>(() => new KeyValueStore().ReadSnapshot(new byte[] { 1, 0, 4 })).Message,
            StringComparison.Ordinal);

    [Fact]
    public void Without_an_order_a_marked_conditional_on_single_keys_works_and_nothing_else()
    {
        var store = new KeyValueStore();
        store.OrderEachObject();
        var claim = new Conditional([Condition.Absent("a")], [new Put("b", Bytes("1")), new Put("a", Bytes("2"))],
            [new Scan(KeyRange.Of("b"))]);
        Assert.True(Assert.IsType<ConditionalResult>(store.Send(claim, isMarked: true).Store).Succeeded);
        var second = Assert.IsType<ConditionalResult>(store.Send(claim, isMarked: true).Store);
        Assert.Equal(Show(new[] { new ScanResult([new StoreEntry("b", Bytes("1"), 0, 0, 1, 0)], 1, false) }), Show(second.Results));
        Assert.Equal([2, 1, (byte)'a', 1, 1, (byte)'2', 1, (byte)'b', 1, 1, (byte)'1'], store.Snapshot());

        store.Refuses(StoreFault.NoOrder, new GetStoreStatus());
        Assert.Throws<InvalidCommandException>(() => store.Begin());
        Conditional[] others =
        [
            new([], [], []), claim with { When = [Condition.ModifiedAt("a", 1)] }, claim with { Else = [new Scan(KeyRange.All)] },
            claim with { Then = [new Put("a", default) { Lease = 1 }] },
            claim with { Then = [new DeleteRange(KeyRange.Prefix("a"))] },
        ];
        Assert.All(others, other =>
            Assert.Equal(StoreFault.NoOrder, (store.Send(other, isMarked: true).Store as StoreRefusal)?.Fault));
    }

    [Fact]
    public void Without_revisions_a_conditional_that_fails_is_undone()
    {
        var store = new KeyValueStore();
        store.Send(new Set("a", Bytes("1")));
        var before = store.Snapshot();
        var failing = new Conditional([],
            [new DeleteRange(KeyRange.Of("a")), new Put("b", default), new Put("c", default) { KeepsValue = true }], []);
        Assert.Equal(StoreFault.NoSuchKey, (store.Send(failing, isMarked: true).Store as StoreRefusal)?.Fault);
        Assert.Equal(before, store.Snapshot());
    }

    [Fact]
    public void A_marked_conditional_names_its_keys_and_conflicts_by_them()
    {
        var store = new KeyValueStore();
        var body = StoreBodies.Mark(
            Body(new Conditional([Condition.Present("r")], [new Scan(KeyRange.Of("r"))], [new Put("e", default)])));
        var objects = new List<ObjectKey>();
        store.ListObjects(body, objects);
        Assert.Equal([new ObjectKey("e"u8), new ObjectKey("r"u8)], objects);
        Command[] others = [new Get("r"), new Set("x", default), new Set("r", default), new Get("e"), new Put("x", default)];
        Assert.Equal([false, false, true, true, true], others.Select(other => store.Conflicts(body, Body(other))));
        Assert.Equal([false, false, true, true, true], others.Select(other => store.Conflicts(Body(other), body)));
        Assert.Throws<InvalidCommandException>(() => store.ListObjects(Body(new Put("x", default)), objects));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Pages_at_one_revision_have_its_keys_and_counts_whatever_is_written(bool descends)
    {
        var (store, random) = (Begun(), new Random(1));
        var keys = Enumerable.Range(0, 3000).Select(_ => $"{random.Next(9000):D4}").Distinct().ToList();
        keys.ForEach(key => store.Put(key));
        var (scan, read) =
            (new Scan(KeyRange.All) { Limit = 70, Descending = descends, Revision = store.Notification.Revision },
                new List<string>());
        for (var hasMore = true; hasMore;)
        {
            var page = store.Do<ScanResult>(scan);
            Assert.Equal(keys.Count - read.Count, page.Count);
            read.AddRange(page.Entries.Select(entry => entry.Key));
            (hasMore, scan) = (page.HasMore,
                scan with { Range = descends ? scan.Range with { End = Bytes(read[^1]) } : scan.Range.After(read[^1]) });
            store.Do<DeleteResult>(new DeleteRange(KeyRange.Prefix($"{random.Next(90):D2}")));
            Enumerable.Range(0, 50).ToList().ForEach(_ => store.Put($"{random.Next(9000):D4}"));
        }

        Assert.Equal(descends ? keys.OrderDescending(StringComparer.Ordinal) : keys.Order(StringComparer.Ordinal), read);
    }

    [Fact]
    public void Results_are_pages_and_what_cannot_be_paged_is_refused()
    {
        var store = Begun();
        foreach (var key in "abcde")
        {
            store.Put($"{key}", 800_000);
        }

        var page = store.Do<ScanResult>(new Scan(KeyRange.All));
        Assert.Equal((2, 5, true), (page.Entries.Count, page.Count, page.HasMore));
        store.Refuses(StoreFault.TooLarge, new DeleteRange(KeyRange.All) { WantsPrevious = true });
        store.Refuses(StoreFault.TooLarge,
            new Conditional([], [new Put("f", default), new Scan(KeyRange.All), new Scan(KeyRange.Of("e"))], []));

        store.Do<DeleteResult>(new DeleteRange(KeyRange.All));
        var (read, pages) = (new ReadChanges([KeyRange.All], 1) { WantsPrevious = true }, new List<string>());
        while (read.FromRevision <= 7)
        {
            var changes = store.Do<ChangesResult>(read);
            pages.Add(string.Concat(changes.Changes.Select(change => change.Key)));
            read = read with { FromRevision = changes.NextRevision, FromIndex = changes.NextIndex };
        }

        Assert.Equal(["ab", "cd", "e", "ab", "cd", "e"], pages);
    }

    [Fact]
    public void Commands_over_a_limit_are_refused()
    {
        var (store, scan) = (Begun(), new Scan(KeyRange.All));
        var deep = Enumerable.Range(0, StoreLimits.Depth).Aggregate((StoreOperation)scan, (inner, _) =>
            new Conditional([], [inner], []));
        store.Do<ConditionalResult>(deep);
        store.Do<ConditionalResult>(
            new Conditional([], [.. Enumerable.Range(0, 1024).Select(key => new Scan(KeyRange.Of($"{key}")) { Revision = 1 })], []));
        StoreCommand[] commands =
        [
            new Conditional([], [deep], []), new Conditional([], [.. Enumerable.Repeat(scan, 1025)], []),
            new Conditional([], [.. Enumerable.Repeat(scan with { Revision = 1 }, 17)], []),
            new Conditional([], [.. Enumerable.Repeat(new Scan(KeyRange.Of("k")) { Revision = 1 }, 18)], []),
            new Conditional([], [new Put("a", new byte[1 << 20])], [new Put("a", new byte[1 << 20])]),
            new Put(new string('k', 4097), default), new Put("k", new byte[(3 << 19) + 1]),
            new Scan(KeyRange.Of(new string('k', 4097))),
            new ReadChanges([.. Enumerable.Repeat(KeyRange.All, 1025)], 0), new RenewLeases(new long[1025]),
            new GrantLease(TimeSpan.MaxValue),
        ];
        Assert.All(commands, command => store.Refuses(StoreFault.TooLarge, command));
    }

    [Fact]
    public void Work_over_a_limit_is_refused_and_a_read_of_changes_stops_in_time()
    {
        var store = Begun();
        store.Do<LeaseResult>(new GrantLease(Second) { Id = 1 });
        var result = new WireWriter();
        for (var key = 0; key <= StoreLimits.VisitedKeys; key++)
        {
            result.Clear();
            store.Execute(Body(new Put($"{key:D6}", default) { Lease = key < StoreLimits.LeaseKeys ? 1 : 0 }), result);
        }

        StoreCommand[] commands =
        [
            new DeleteRange(KeyRange.All), new Scan(KeyRange.All) { SortBy = EntryField.Version },
            new Scan(KeyRange.All) { MaxModRevision = 1 }, new Scan(KeyRange.Between("0", "025001")) { SortBy = EntryField.Value },
            new Conditional([], [new DeleteRange(KeyRange.Prefix("00")), new DeleteRange(KeyRange.From("085000"))], []),
            new Conditional([Condition.Present("") with { Range = KeyRange.All }], [], []), new Put("more", default) { Lease = 1 },
        ];
        Assert.All(commands, command => Assert.Equal(StoreFault.TooLarge, store.Do<StoreRefusal>(command).Fault));
        Assert.Equal(2 + StoreLimits.VisitedChanges,
            store.Do<ChangesResult>(new ReadChanges([KeyRange.Of("none")], 1)).NextRevision);
        Assert.Equal("a command deletes at most 25000 keys, not 100000; take longer prefixes, or first the keys before \"025001\"",
            store.Send(new DeleteRange(KeyRange.From("000001"))).Error);
        Assert.Equal(StoreLimits.DeletedKeys, store.Do<DeleteResult>(new DeleteRange(KeyRange.Between("000001", "025001"))).Deleted);
        Assert.Equal(["000000"], store.Do<LeaseResult>(new GetLease(1) { WantsKeys = true }).Keys);
    }

    [Fact]
    public void A_frozen_history_stays_while_the_store_forgets_it()
    {
        var store = Begun(1 << 20);
        Churn();
        var whole = store.Snapshot();
        using var parts = store.BeginSnapshot();
        Churn();
        Assert.True(whole.AsSpan().SequenceEqual(parts.ReadAll(100_000).Join()));

        // Each revision has two values of 1,000 bytes.
        var status = store.Do<StoreStatus>(new GetStoreStatus());
        Assert.InRange(status.Revision - status.OldestRevision, 490, 524);

        void Churn() => Enumerable.Range(0, 2000).ToList().ForEach(key => store.Put($"{key % 50}", 1000));
    }

    [Fact]
    public void A_lease_counts_from_the_tick_after_its_grant_or_renewal()
    {
        var store = Begun();
        store.Do<LeaseResult>(new GrantLease(Second) { Id = 1 });
        Assert.Equal([1, 1], [store.Tick(3600).Leases, store.Tick(0.999).Leases]);
        store.Do<RenewResult>(new RenewLeases([1]));
        Assert.Equal([1, 1, 0], [store.Tick(1).Leases, store.Tick(0.999).Leases, store.Tick(0.001).Leases]);
    }

    [Fact]
    public void A_tick_does_bounded_work_and_a_lease_that_is_due_is_not_renewed()
    {
        const int Leases = StoreLimits.StartsPerTick + 1;
        var store = Begun();
        for (var id = 1; id <= Leases; id++)
        {
            store.Do<LeaseResult>(new GrantLease(Second) { Id = id });
        }

        Assert.Equal([true, false], [store.Tick(0).IsBehind, store.Tick(0).IsBehind]);
        Assert.Equal(new TickResult(3, Leases - StoreLimits.EndsPerTick, true) { Revision = 1, Counted = true }, store.Tick(1));
        Assert.True(store.Notification.IsBehind);
        Assert.Equal([TimeSpan.Zero], store.Do<RenewResult>(new RenewLeases([Leases])).TimesToLive);
        store.Refuses(StoreFault.NoSuchLease, new Put("a", default) { Lease = Leases });
        Assert.Equal([true, true, true, false], Enumerable.Range(0, 4).Select(_ => store.Tick(0).IsBehind));
        Assert.Equal(0, store.Notification.Leases);
    }

    private static KeyValueStore Sample()
    {
        var store = new KeyValueStore();
        store.Send(new Set("old", Bytes("0")));
        store.Begin(4096).Do<LeaseResult>(new GrantLease(5 * Second) { Id = -7 });
        store.Tick(0.5);
        store.Do<LeaseResult>(new GrantLease(Second));
        store.Send(new Set("a", Bytes("1")));
        store.Send(new Set("b", Bytes("2")));
        store.Do<PutResult>(new Put("a", Bytes("3")) { Lease = -7 });
        store.Send(new Delete("b"));
        store.Do<StoreResult>(new Compact(3));
        return store;
    }
}
