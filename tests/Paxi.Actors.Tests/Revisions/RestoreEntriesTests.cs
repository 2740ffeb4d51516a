using CsCheck;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary><see cref="RestoreEntries"/> in the store alone.</summary>
public sealed class RestoreEntriesTests
{
    private static readonly StoreEntry[] Two = [new("a", new byte[] { 7 }, 3, 8, 2, 0), new("b", default, 5, 5, 1, 4)];

    [Fact]
    public void The_store_continues_at_the_revision_and_has_no_history_before_it()
    {
        var store = WithLease();
        Assert.Equal(9, store.Do<StoreResult>(new RestoreEntries(9, Two)).Revision);
        store.ReadSnapshot(store.Snapshot());

        store.Put("a");
        Assert.Equal(
            Stores.Show(Two), Stores.Show(store.Do<ScanResult>(new Scan(KeyRange.All) { Revision = 9 }).Entries));
        store.Refuses(StoreFault.Compacted, new Scan(KeyRange.All) { Revision = 8 });
        var refusal = store.Do<StoreRefusal>(new ReadChanges([KeyRange.All], 9));
        Assert.Equal((StoreFault.Compacted, 10, true), (refusal.Fault, refusal.OldestRevision, refusal.IsReset));
        store.Do<StoreResult>(new RevokeLease(4));
        Assert.Equal(
            [("a", 10L, 3L, 8L), ("b", 11L, 0L, 5L)],
            store.Do<ChangesResult>(new ReadChanges([KeyRange.All], 10) { WantsPrevious = true }).Changes.Select(
                static one => (one.Key, one.Revision, one.Entry?.Version ?? 0, one.Previous!.ModRevision)));
    }

    [Fact]
    public void Its_encoding_stays_readable()
    {
        const string Sample = "1E" + "E31B76A940CD58" + "0902" + "0161030802000107" + "01620505010400";
        Assert.Equal(Sample, Convert.ToHexString(Stores.Body(new RestoreEntries(9, Two))));
        var fault = Assert.Throws<InvalidCommandException>(() => WithLease().Execute([30, 9, 0], new WireWriter()));
        Assert.Equal("30 is not a command of the key-value store", fault.Message);
    }

    [Fact]
    public void A_key_whose_lease_has_expired_is_left_out()
    {
        var store = Stores.Begun();
        store.Do<StoreResult>(new RestoreEntries(9, Two));
        Assert.Equal("a", Assert.Single(store.Do<ScanResult>(new Scan(KeyRange.All)).Entries).Key);
    }

    [Fact]
    public void In_a_store_that_is_ahead_the_revision_rises_and_watches_and_backups_fail()
    {
        var store = WithLease();
        store.Do<StoreResult>(new BumpRevision(100));
        store.Put("a", lease: 4);
        store.Put("b");
        store.Do<DeleteResult>(new DeleteRange(KeyRange.Between("b", "c")));
        using var frozen = store.SnapshotRange(KeyRange.All, 1 << 20)!;

        Assert.Equal(105, store.Do<StoreResult>(new RestoreEntries(9, Two)).Revision);
        Assert.True(store.Do<StoreRefusal>(new ReadChanges([KeyRange.All], 104)).IsReset);
        Assert.Throws<IOException>(() => frozen.Read(100));
        store.Do<StoreResult>(new RevokeLease(4));
        Assert.Equal(Stores.Show(Two[..1]), Stores.Show(store.Do<ScanResult>(new Scan(KeyRange.All)).Entries));
    }

    [Fact]
    public void A_command_that_does_not_fit_has_no_effect()
    {
        new KeyValueStore().Refuses(StoreFault.NotBegun, new RestoreEntries(9, Two));
        new KeyValueStore { MaxContentBytes = 1000 }.Begin().Refuses(
            StoreFault.Full, new RestoreEntries(9, [Two[0], Two[0] with { Key = "c", Value = new byte[1000] }]));

        var store = WithLease();
        foreach (var numbers in Enumerable.Range(0, StoreLimits.LeaseKeys).Chunk(RestoreEntries.MaxEntries))
        {
            store.Do<StoreResult>(
                new RestoreEntries(9, [.. numbers.Select(static n => Two[1] with { Key = $"{n}" })]));
        }

        store.Do<StoreResult>(new RestoreEntries(9, [Two[1] with { Key = "0" }]));
        store.Refuses(StoreFault.TooLarge, new RestoreEntries(9, Two));
    }

    [Fact]
    public void Whatever_an_edited_command_does_the_snapshot_can_be_read()
    {
        var body = Stores.Body(new RestoreEntries(9, Two));
        ByteEdit.Any.Array[1, 3].ForAll(500, edits =>
        {
            var store = WithLease();
            var fault = Record.Exception(() => store.Execute(ByteEdit.Apply(body, edits), new WireWriter()));
            Assert.True(fault is null or InvalidCommandException, fault?.ToString());
            new KeyValueStore().ReadSnapshot(store.Snapshot());
        });
    }

    private static KeyValueStore WithLease()
    {
        var store = Stores.Begun();
        store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1)) { Id = 4 });
        return store;
    }
}
