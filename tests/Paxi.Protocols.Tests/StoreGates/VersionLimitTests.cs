using CsCheck;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The formats and commands that limit versions where each key has its own log, with single stores.</summary>
[Trait("Category", "medium")]
public sealed class VersionLimitTests
{
    private static readonly ObjectKey s_key = new("k");

    [Fact]
    public void The_formats_keep_their_stored_forms()
    {
        var store = NewStore();
        Execute(store, new SetRetention { MaxVersions = 300, MaxOldVersionBytes = 0 });

        Assert.Equal("0002AC0201", Convert.ToHexString(StateOf(store, SingleKeys.RetentionObject)));
        Assert.Equal("1BE31B76A940CD58222C0102", Convert.ToHexString(StoreBodies.Keyed([2], limit: new(300))));
        Assert.Equal("19E31B76A940CD5803016B", Convert.ToHexString(Encode(new TrimKey(s_key, 3))));
    }

    [Fact]
    public void The_wrapper_returns_what_it_was_given() =>
        Gen.Select(Gen.Long[0, 1], Gen.Long[0, 1], Gen.Int[1, StoreLimits.MaxVersions].Nullable(), Gen.Byte.Array)
            .ForAll(200, static sample =>
            {
                var (floor, fence, count, rest) = sample;
                byte[] body = [(byte)StoreCode.Put, .. rest];
                var wrapped = StoreBodies.Keyed(body, floor, new(0, fence), new(count));
                Assert.Equal(body, StoreBodies.Unwrapped(wrapped).ToArray());
                Assert.Equal(fence, StoreBodies.CreationFloorsOf(wrapped).Fence);
                Assert.Equal(count, StoreBodies.VersionLimitOf(wrapped).Count);
            });

    [Fact]
    public void Stored_limits_are_read_back_and_damaged_ones_are_valid_or_refused() => Gen.Select(
            Gen.Int[1, StoreLimits.MaxVersions].Nullable(), Gen.Long[0, StoreLimits.MaxOldVersionBytes].Nullable(),
            ByteEdit.Any)
        .ForAll(200, static sample =>
        {
            var (versions, bytes, edit) = sample;
            var (limits, state) = (new KeyRetentionLimits(versions, bytes), new WireWriter());
            limits.Write(state.Buffer);
            Assert.Equal(limits, KeyRetentionLimits.Read(state.WrittenMemory));

            var fault = Record.Exception(() => Assert.InRange(
                KeyRetentionLimits.Read(edit.Apply(state.ToArray())).MaxVersions ?? 1, 1, StoreLimits.MaxVersions));
            Assert.True(fault is null or WireFormatException, fault?.Message);
        });

    [Fact]
    public void A_key_has_the_same_state_whatever_limits_a_replica_knows_and_however_often_it_copies_the_key() =>
        Gen.Select(Gen.Int[0, 9], Gen.Int[1, 8].Nullable(), Gen.Int[0, 15].Select(static bits => 1 << bits))
            .Array[30].ForAll(20, static steps =>
            {
                var (one, other) = (NewStore(), NewStore());
                Execute(other, new SetRetention { MaxVersions = 1, MaxOldVersionBytes = 0 });
                foreach (var (kind, limit, size) in steps)
                {
                    Command command = kind switch
                    {
                        0 => new TrimKey(s_key, limit ?? 2),
                        < 4 => new Put("k", new byte[size]),
                        < 7 => new Transact([new Set("k", new byte[size]), new Set("k", "v")]),
                        _ => new Set("k", new byte[size]),
                    };
                    Assert.Equal(Execute(one, command, limit), Execute(other, command, limit));
                    other.ReadObject(s_key, StateOf(other, s_key));
                    Assert.Equal(StateOf(one, s_key), StateOf(other, s_key));
                    Assert.InRange(one.VersionsOf(s_key).Count, 0, limit ?? 2);
                }
            });

    private static KeyValueStore NewStore()
    {
        var store = new KeyValueStore(maxVersions: 2);
        store.OrderEachObject();
        return store;
    }

    private static byte[] Encode(Command command)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(command, body);
        return body.ToArray();
    }

    private static byte[] Execute(KeyValueStore store, Command command, int? limit = null)
    {
        var result = new WireWriter();
        store.Execute(StoreBodies.Keyed(Encode(command), limit: new(limit)), result.Buffer);
        return result.ToArray();
    }

    private static byte[] StateOf(KeyValueStore store, ObjectKey key)
    {
        var state = new WireWriter();
        store.WriteObject(key, state.Buffer);
        return state.ToArray();
    }
}
