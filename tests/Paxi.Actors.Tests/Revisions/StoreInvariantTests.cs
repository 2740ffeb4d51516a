using System.Buffers;
using System.Reflection;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>No command can violate these invariants, so each test corrupts the state directly.</summary>
public sealed class StoreInvariantTests
{
    private const long LeaseId = 7;

    private readonly KeyValueStore _store = Stores.Begun();

    public StoreInvariantTests()
    {
        _store.Send(new GrantLease(TimeSpan.FromMinutes(1)) { Id = LeaseId });
        _store.Put("k", lease: LeaseId);
    }

    private MvccStore Mvcc => FieldOf<MvccStore>(_store);

    private ref KeyMetadata Metadata => ref Mvcc.Slots[Mvcc.Keys.Find("k"u8, out _)].Written;

    [Theory]
    [InlineData(2, 4)]
    [InlineData(3, 2)]
    public void A_key_whose_revisions_are_out_of_order_is_not_written(long create, long mod)
    {
        Metadata = Metadata with { Create = create, Mod = mod };

        AssertViolates("revisions of a key never decrease", () => _store.Put("k"));
        AssertViolates("revisions of a key never decrease", () => _store.Send(new Delete("k")));
    }

    [Fact]
    public void The_revision_skips_neither_backwards_nor_over_an_uncommitted_write()
    {
        AssertViolates("from 2 to 1", () => Mvcc.SkipTo(1));

        Mvcc.Put(-1, "other"u8, [], lease: 0, versionLimit: 1);
        AssertViolates("1 uncommitted", () => _store.Send(new BumpRevision(100)));
    }

    [Fact]
    public void A_refusal_after_a_write_is_a_violation() => AssertViolates(
        "a refused command has no effect",
        () => _store.Execute(Stores.Body(new Transact([new Set("k", "v")])), new RefusingWriter()));

    [Fact]
    public void A_lease_does_not_delete_a_key_that_it_does_not_own()
    {
        Metadata = Metadata with { Lease = 0 };

        AssertViolates("lists only its own keys", () => _store.Send(new RevokeLease(LeaseId)));
        Assert.Equal(1, _store.Count);
    }

    [Fact]
    public void A_key_cannot_have_a_missing_lease()
    {
        AssertViolates("ends together with its keys", () => Mvcc.Leases.Remove(Mvcc.Leases.Find(LeaseId)));
        AssertViolates("there is no lease 8", () => Mvcc.Put(-1, "other"u8, [], lease: 8, versionLimit: 1));

        Metadata = Metadata with { Lease = 9 };
        AssertViolates("there is no lease 9", () => _store.Put("k"));
    }

    [Theory]
    [InlineData(nameof(StoredKeys.OldVersionBytes), -100, false)]
    [InlineData(nameof(StoredKeys.OldVersionBytes), 100, false)]
    [InlineData(nameof(StoredKeys.Bytes), 100, true)]
    public void An_impossible_size_is_a_violation(string counter, long value, bool deletes)
    {
        typeof(StoredKeys).GetProperty(counter)!.SetValue(Mvcc.Keys, value);

        AssertViolates("counts the bytes", () => _store.Send(deletes ? new Delete("k") : new Set("k", "v")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_object_whose_revision_contradicts_its_value_is_neither_stored_nor_written(bool isPresent)
    {
        var store = new KeyValueStore();
        store.OrderEachObject();
        store.Send(isPresent ? new Set("k", "v") : new Get("k"));
        FieldOf<KeyRevisions>(store).Replace(Stores.Bytes("k"), new(new KeyMetadata(1, 2, isPresent ? 0 : 1, 0)));

        AssertViolates("a key has a value unless", () => store.Send(new Set("k", "v")));
        AssertViolates("a key has a value unless", () => store.WriteObject(new ObjectKey("k"), new WireWriter()));
    }

    [Fact]
    public void An_evicted_session_records_no_command()
    {
        var (table, ofObject) = (new SessionTable(new SessionLimits(MaxSessions: 1)), new ObjectSessions(1));
        var (inTable, inObject) = (table.Open(1, 0)!, ofObject.Use(1, 0)!);
        table.Open(2, 0);
        ofObject.Use(2, 0);

        AssertViolates("only an open session", () => table.Record(inTable, 1, CommandStatus.Done, []));
        AssertViolates("only an open session", () => ofObject.Record(inObject, 1, CommandStatus.Done, []));
    }

    [Fact]
    public void A_tick_counts_at_most_the_time_that_has_passed()
    {
        LeaseClock.CheckElapsed(TimeSpan.FromTicks(5), passed: TimeSpan.FromTicks(5));

        AssertViolates("never runs fast", () => LeaseClock.CheckElapsed(TimeSpan.FromTicks(6), TimeSpan.FromTicks(5)));
    }

    private static void AssertViolates(string text, Action action) =>
        Assert.Contains(text, Assert.ThrowsAny<InvariantViolationException>(action).Message, StringComparison.Ordinal);

    private static T FieldOf<T>(KeyValueStore store) => typeof(KeyValueStore)
        .GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
        .Select(each => each.GetValue(store)).OfType<T>().Single();

    private sealed class RefusingWriter : IBufferWriter<byte>
    {
        public void Advance(int count) => throw new NotSupportedException();

        public Memory<byte> GetMemory(int sizeHint = 0) => throw new InvalidCommandException("too late");

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory().Span;
    }
}
