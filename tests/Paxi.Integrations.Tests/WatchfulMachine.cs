using System.Buffers;
using System.Collections.Concurrent;
using Paxi.Actors.StateMachines;

namespace Paxi.Integrations.Tests;

/// <summary>A custom state machine with the one command <see cref="Own"/>. It records all other bytes.</summary>
internal sealed class WatchfulMachine(ConcurrentQueue<string> foreign) : IObjectStateMachine
{
    private byte _count;

    /// <summary>Increments a count, and returns it.</summary>
    public static byte[] Own => "count"u8.ToArray();

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        Inspect(command);
        _count++;
        result.Write([_count]);
    }

    public bool IsReadOnly(ReadOnlySpan<byte> command)
    {
        Inspect(command);
        return false;
    }

    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects)
    {
        Inspect(command);
        objects.Add(new ObjectKey("count"));
    }

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

    public void WriteSnapshot(IBufferWriter<byte> snapshot) => snapshot.Write(_count == 0 ? [] : [_count]);

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => _count = snapshot.IsEmpty ? (byte)0 : snapshot.Span[0];

    public void WriteObject(ObjectKey key, IBufferWriter<byte> state) => WriteSnapshot(state);

    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state) => ReadSnapshot(state);

    private void Inspect(ReadOnlySpan<byte> command)
    {
        if (!command.SequenceEqual(Own))
        {
            foreign.Enqueue(Convert.ToHexString(command));
        }
    }
}
