using System.Collections;
using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Revisions;

/// <summary>Commands for a store as a client and a gateway would bring them, and their ends.</summary>
internal static class Stores
{
    public static KeyValueStore Begun(long historyBytes = StoreLimits.DefaultHistoryBytes) =>
        new KeyValueStore().Begin(historyBytes);

    public static KeyValueStore Begin(this KeyValueStore store, long historyBytes = StoreLimits.DefaultHistoryBytes)
    {
        store.Execute(StoreBodies.MarkedBegin(historyBytes), new WireWriter());
        return store;
    }

    public static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    public static byte[] Body(Command command)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(command, body);
        return body.ToArray();
    }

    /// <param name="isMarked">For a <see cref="Conditional"/>.</param>
    public static Reply Send(this KeyValueStore store, Command command, bool isMarked = false)
    {
        try
        {
            var result = new WireWriter();
            var body = isMarked ? StoreBodies.Mark(Body(command)) : Body(command);
            Assert.Equal(KeyValueCodec.IsReadOnly(command), store.IsReadOnly(body));
            store.Execute(body, result);
            Assert.InRange(result.Length, 0, ResultBlocks.MaxResultBytes);
            return KeyValueCodec.ReadResult(command, result.WrittenMemory);
        }
        catch (InvalidCommandException fault)
        {
            return Replies.Unsendable(command, fault);
        }
    }

    public static T Do<T>(this KeyValueStore store, StoreCommand command)
        where T : StoreResult => Assert.IsType<T>(store.Send(command).Store);

    public static void Put(this KeyValueStore store, string key, int valueBytes = 1, long lease = 0) =>
        store.Do<PutResult>(new Put(key, new byte[valueBytes]) { Lease = lease });

    public static TickResult Tick(this KeyValueStore store, double seconds) =>
        store.Do<TickResult>(new Tick(store.Notification.LastTick, TimeSpan.FromSeconds(seconds)));

    /// <summary>The command is refused so, and the store is as it was.</summary>
    public static void Refuses(this KeyValueStore store, StoreFault fault, StoreCommand command)
    {
        var before = store.Snapshot();
        Assert.Equal(fault, store.Do<StoreRefusal>(command).Fault);
        Assert.True(before.AsSpan().SequenceEqual(store.Snapshot()));
    }

    public static byte[] Snapshot(this KeyValueStore store)
    {
        var snapshot = new WireWriter();
        store.WriteSnapshot(snapshot);
        return snapshot.ToArray();
    }

    /// <summary>All that a command or a result holds, so that equal ones have equal text.</summary>
    public static string Show(object? value) => value switch
    {
        null => "-",
        string or ValueType and not ReadOnlyMemory<byte> => Convert.ToString(value, CultureInfo.InvariantCulture)!,
        ReadOnlyMemory<byte> bytes => $"{bytes.Length}:{Convert.ToHexString(bytes.Span[..Math.Min(bytes.Length, 8)])}",
        Reply reply => Show(new object?[] { reply.Outcome, reply.Value, reply.Swapped, reply.Versions, reply.Parts, reply.Store }),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(Show))}]",
        _ => $"{value.GetType().Name}({string.Join(' ', value.GetType().GetProperties().Select(p => $"{p.Name}={Show(
            p.GetValue(value))}"))})",
    };
}
