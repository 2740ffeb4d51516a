using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WanKeeper;
using Paxi.Protocols.Zones;
using Xunit;

namespace Paxi.Protocols.Tests.Zones;

[Trait("Category", "medium")]
public sealed class GroupTableTests
{
    private const int LargeBytes = 250_000;

    private static readonly string[] Verbs = [WanKeeperRules.Take, WanKeeperRules.GiveUp, WanKeeperRules.Forget];

    private readonly Random _random = new(1);
    private TimeSpan _now;

    [Fact]
    public void A_snapshot_is_the_table_of_its_beginning_however_it_is_cut()
    {
        var table = NewTable();
        for (var round = 0; round < 200; round++)
        {
            var (expected, written, copy) = (Bytes(table), new WireWriter(), NewTable());
            using var parts = table.BeginSnapshot();
            do
            {
                Change(table);
            }
            while (parts.Write(written, 1 + _random.Next(80)));

            using var target = copy.BeginRestore();
            foreach (var part in written.ToArray().Chunk(1 + _random.Next(50)))
            {
                target.Add(part);
            }

            target.Complete();
            Assert.Equal(expected, Bytes(copy));
        }
    }

    [Fact]
    public void Damage_is_refused_by_name_and_leaves_the_table_as_it_was()
    {
        var (table, refused) = (NewTable(), 0);
        for (var round = 0; round < 500; round++)
        {
            Change(table);
            var (before, damaged) = (Bytes(table), (byte[])[.. Bytes(table), 0]);
            damaged[_random.Next(damaged.Length)] = (byte)_random.Next(256);
            if (Record.Exception(() => table.ReadSnapshot(damaged)) is { } fault)
            {
                Assert.IsType<WireFormatException>(fault);
                Assert.Equal(before, Bytes(table));
                refused++;
            }
        }

        Assert.InRange(refused, 450, 500);
    }

    /// <summary>A snapshot may be written twice for one slot, and must then have the same bytes.</summary>
    [Fact]
    public void Results_expire_only_in_a_slot_and_not_in_a_snapshot_that_has_begun()
    {
        var (table, key, frozen) = (NewTable(), new ObjectKey("k"), new WireWriter());
        var state = new GroupState(table, new KeyValueStore(), new SessionLimits(), static _ => { });
        state.Execute(ZoneWire.Block([new Step(WanKeeperRules.Take, key, 1)]), wantsResults: false);
        foreach (var (index, command) in new Command[] { new Set("k", new byte[1_000]), new Delete("k") }.Index())
        {
            var body = new WireWriter();
            KeyValueCodec.Write(command, body);
            state.Execute(BatchWriter.Block(1, 1, [(index + 1, body.WrittenMemory)]), wantsResults: false);
        }

        using var parts = table.BeginSnapshot();
        var before = Bytes(table);
        for (var visit = 0; visit < 2; visit++)
        {
            _now += TimeSpan.FromSeconds(1);
            state.Read(new ExpiryQuery());
            Assert.Equal(before, Bytes(table));
            state.Execute(ZoneWire.Block([Step.Expire]), wantsResults: false);
        }

        Assert.InRange(Bytes(table).Length, 1, before.Length - 1_000);
        Assert.Equal([key], table.Keys);
        parts.Write(frozen, int.MaxValue);
        Assert.Equal(before, frozen.ToArray());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Expiry_copies_nothing_for_a_snapshot_unless_it_drops_a_result(bool isRestored)
    {
        var table = WithLargeObjects(isRestored);
        using var parts = table.BeginSnapshot();
        Assert.InRange(AllocatedByExpiry(table), 0, LargeBytes - 1);
    }

    [Fact]
    public void What_expiry_copies_for_a_snapshot_counts_toward_the_work_of_a_slot()
    {
        var (table, frozen) = (WithLargeObjects(isRestored: false), new WireWriter());
        AllocatedByExpiry(table);
        var before = Bytes(table);
        using var parts = table.BeginSnapshot();
        AllocatedByExpiry(table);

        // Each object loses a result of a little over 100 bytes, and 17 objects reach the limit of 4 MiB.
        Assert.Equal(17, (before.Length - Bytes(table).Length) / 100);
        parts.Write(frozen, int.MaxValue);
        Assert.True(before.AsSpan().SequenceEqual(frozen.WrittenSpan));
    }

    private long AllocatedByExpiry(GroupTable table)
    {
        _now += TimeSpan.FromSeconds(1);
        var before = GC.GetAllocatedBytesForCurrentThread();
        table.ExpireResults();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    /// <summary>Each object has a large value and a small result.</summary>
    private GroupTable WithLargeObjects(bool isRestored)
    {
        var (table, sequence) = (NewTable(), 0);
        var state = new GroupState(table, new KeyValueStore(), new SessionLimits(), static _ => { });
        foreach (var key in Enumerable.Range(0, 30).Select(static number => $"k{number}"))
        {
            state.Execute(ZoneWire.Block([new Step(WanKeeperRules.Take, new ObjectKey(key), 1)]), wantsResults: false);
            foreach (var bytes in new[] { 100, LargeBytes })
            {
                var body = new WireWriter();
                KeyValueCodec.Write(new Set(key, new byte[bytes]), body);
                state.Execute(BatchWriter.Block(1, ++sequence, [(sequence, body.ToArray())]), wantsResults: false);
            }
        }

        if (isRestored)
        {
            table.ReadSnapshot(Bytes(table));
        }

        return table;
    }

    private GroupTable NewTable() => new(
        1, new WanKeeperRules(TimeSpan.Zero), new ReplicatedObjects(new KeyValueStore(), new SessionLimits(8, 8)),
        static _ => { }, TimeSpan.FromSeconds(1), () => _now);

    private static byte[] Bytes(GroupTable table)
    {
        var writer = new WireWriter();
        table.WriteSnapshot(writer);
        return writer.ToArray();
    }

    private void Change(GroupTable table)
    {
        var key = new ObjectKey($"k{_random.Next(30)}");
        var step = new Step(Verbs[_random.Next(3)], key, table[key].Ballot + _random.Next(2)) { State = new byte[_random.Next(40)] };
        var reader = new BatchReader(ZoneWire.Block([step]));
        Assert.True(reader.NextBlock() && reader.NextCommand());
        table.Apply(reader.Body);
    }
}
