using System.Buffers;
using CsCheck;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The floors for keys that the cluster has erased or lost, with one store and the client's logic.</summary>
public sealed class CreationFloorTests
{
    private readonly KeyValueStore _store = new();
    private CreationFloors _floors = new(Revision: 100, Fence: 5000);
    private int _writes;

    public CreationFloorTests() => _store.OrderEachObject();

    [Fact]
    public void The_wrapper_keeps_its_stored_form() => Assert.Equal(
        "1BE31B76A940CD58" + "20" + "6400000000000000" + "8813000000000000" + "02",
        Convert.ToHexString(StoreBodies.Keyed([2], 0, _floors)));

    [Fact]
    public void The_wrapper_returns_what_it_was_given()
    {
        var number = Gen.OneOf(Gen.Const(0L), Gen.Long[1, StoreLimits.MaxBumpedRevision]);
        Gen.Select(number, number, number, Gen.Byte.Array).ForAll(200, sample =>
        {
            var (floor, revision, fence, rest) = sample;
            byte[] body = [(byte)StoreCode.Put, .. rest];
            var wrapped = StoreBodies.Keyed(body, floor, new(revision, fence));
            Assert.Equal(body, StoreBodies.Unwrapped(wrapped).ToArray());
            Assert.Equal(floor, StoreBodies.RevisionFloorOf(wrapped));
            Assert.Equal(new CreationFloors(revision, fence), StoreBodies.CreationFloorsOf(wrapped));
        });
    }

    [Fact]
    public void Only_a_key_without_a_record_begins_above_the_floor()
    {
        Execute(new Set("old", default));
        _floors = new(200, 0);
        Execute(new Transact([new Set("old", default), new Set("new", default)]));
        Assert.Equal(102, _store.RevisionOf(new ObjectKey("old")).Mod);
        Assert.Equal(new KeyMetadata(201, 201, 1, 0), _store.RevisionOf(new ObjectKey("new")));
    }

    [Fact]
    public void A_slow_clock_costs_a_client_one_more_write_for_its_first_lock()
    {
        var clock = ClockAt(10);
        Assert.Equal((5001, 2), (Acquire("first", clock), _writes));
        Assert.Equal((5001, 3), (Acquire("second", clock), _writes));
        Assert.Equal((9000, 4), (Acquire("third", ClockAt(9000)), _writes));
    }

    [Fact]
    public void A_forged_floor_does_not_move_the_other_locks_of_a_client()
    {
        var clock = ClockAt(9000);
        Execute(new Set("shop/.lock/state", LockRecord.AtFloor(1L << 61).ToBytes()));
        Assert.Equal(((1L << 61) + 1, 9000), (Acquire("shop", clock), Acquire("bank", clock)));
    }

    [Fact]
    public void A_try_succeeds_although_the_client_remembers_the_erased_record() => Assert.Equal(
        5001, Acquire("job", ClockAt(10), new(LockRecord.AtFloor(5000) with { Holder = 7, Version = 1 }, 0)));

    [Fact]
    public void A_waiter_does_not_wait_for_a_held_record_that_was_released_and_erased() =>
        Assert.Equal(5001, Acquire("job", ClockAt(10), new(Held(5000), 0), LockWait.UntilAcquired));

    [Theory]
    [InlineData(4000, 0, false, false, 5001)]
    [InlineData(5000, 0, false, false, 5001)]
    [InlineData(5001, 0, true, true, 0)]
    [InlineData(4000, 5000, true, false, 0)]
    [InlineData(4000, 4999, true, false, 0)]
    public void An_import_revives_no_holder_at_or_below_the_floor(
        long fence, long raisedFloor, bool isWritten, bool mayWrite, long nextFence)
    {
        var keys = new KeyLock("job");
        var import = new RecordImport(keys, Held(fence), raisedFloor);
        foreach (var step in import.Steps())
        {
            step.Replies[0] = Execute(step.Commands[0]);
        }

        var guarded = Execute(new Conditional([keys.IsHeld(Held(fence))], [new Put("data", default)], []));
        Assert.Equal((isWritten, mayWrite), (import.IsWritten, ((ConditionalResult)guarded.Store!).Succeeded));
        Assert.Equal(nextFence, Acquire("job", ClockAt(10), wait: LockWait.NeverIgnoringClaims));
    }

    [Fact]
    public void An_abandoned_acquisition_leaves_no_lower_fence()
    {
        Execute(new KeyLock("job").Abandon(null, LockRecord.AtFloor(10) with { IsHeld = true, Version = 1 }));
        Assert.Equal(5001, Acquire("job", ClockAt(10)));
    }

    [Fact]
    public void A_watch_reports_a_vanished_key_when_a_complete_scan_confirms_it()
    {
        var keys = new WatchedKeys();
        keys.StartAt(new KeyChange("k", 5, new StoreEntry("k", default, 2, 5, 4, 0), null));
        KeyChange[] absent = [new("k", 0, null, null)];

        Assert.Null(keys.Take(absent, areCurrent: false));
        Assert.Contains("k", keys.UncertainKeys);
        Assert.True(keys.Take(absent, areCurrent: true)?.Changes is [{ Revision: 6, Entry: null, HasGap: true }]);
        Assert.Null(keys.Take(absent, areCurrent: true));
    }

    private static LockRecord Held(long fence) =>
        LockRecord.AtFloor(fence) with { IsHeld = true, Holder = 7, Write = 1, Version = 1 };

    private static LockClock ClockAt(long microseconds) =>
        new(static () => 0, () => DateTimeOffset.UnixEpoch.AddMicroseconds(microseconds));

    private long Acquire(string name, LockClock clock, LockSighting? known = null, LockWait wait = LockWait.Never)
    {
        var acquisition = new LockAcquisition(
            new LockView(new KeyLock(name), clock, known), 1, TimeSpan.FromSeconds(10), default, wait);
        foreach (var step in acquisition.Steps().Take(20))
        {
            _writes += step.Commands.Count(static command => !StoreBodies.IsReadOnly(command));
            step.Commands.Select(Execute).ToArray().CopyTo(step.Replies, 0);
        }

        return acquisition.Tenure?.First.Fence ?? 0;
    }

    private Reply Execute(Command command)
    {
        var (body, result) = (new WireWriter(), new ArrayBufferWriter<byte>());
        KeyValueCodec.Write(command, body);
        _store.Execute(StoreBodies.Keyed(body.WrittenSpan, 0, _floors), result);
        return KeyValueCodec.ReadResult(command, result.WrittenMemory);
    }
}
