using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;
using static Paxi.Actors.Tests.Revisions.Stores;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>The wrapper that raises the limits of keys and values.</summary>
public sealed class LargeEntriesTests
{
    private static readonly string LongKey = new('k', KeyValueStore.MaxKeyBytes + 1);

    public static TheoryData<Command> Commands =>
    [
        new Get(LongKey), new GetHistory(LongKey), new Delete(LongKey), new Set(LongKey, default),
        new CompareAndSet(LongKey, null, default), new Transact([new Get(LongKey)]),
        new Transact([new Set(LongKey, default)]), new Put(LongKey, default),
        new Conditional([], [new Conditional([], [], [new Put(LongKey, default)])], []),
    ];

    [Theory]
    [MemberData(nameof(Commands))]
    public void A_long_key_is_accepted_only_in_the_wrapper(Command command)
    {
        var store = Begun();
        Assert.Null(store.Send(command).Error);

        // Earlier releases let these bytes into the log, and stored this text in the session.
        var bare = Body(command)[StoreBodies.LargeBytes..];
        var fault = Assert.Throws<InvalidCommandException>(() => store.Execute(bare, new WireWriter()));
        Assert.StartsWith(
            "a key has 1 to 1024 bytes of UTF-8; this one has 1025", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_wrapper_takes_no_other_command()
    {
        Command[] others = [new SetRetention { MaxVersions = 1 }, new Compact(1), new Set(LongKey, default)];
        foreach (var other in others)
        {
            byte[] wrapped = [(byte)StoreCode.Large, .. StoreBodies.Signature, .. Body(other)];
            Assert.False(StoreBodies.IsReadOnly(wrapped));
            Assert.Throws<InvalidCommandException>(() => Begun().Execute(wrapped, new WireWriter()));
        }
    }

    [Fact]
    public void A_snapshot_records_the_level_after_a_write_but_not_after_a_read()
    {
        var (store, restored) = (new KeyValueStore(), new KeyValueStore());
        store.Send(new Get(LongKey));
        Assert.Equal(restored.Snapshot(), store.Snapshot());

        store.Send(new Set(LongKey, Bytes("v")));
        restored.ReadSnapshot(store.Snapshot());

        Assert.Equal(FeatureLevel.LargeEntries, restored.Retention.Level);
        Assert.Equal(Bytes("v"), restored.Send(new Get(LongKey)).Value?.ToArray());
    }
}
