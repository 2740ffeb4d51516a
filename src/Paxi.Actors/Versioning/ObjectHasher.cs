using System.Buffers;
using System.Numerics;
using System.Text;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// Hashes objects that are ordered each by itself, right after a write. A write is executed once, so it names a place in
/// the order of each of its objects. Which writes are taken follows from their session and number, and fewer are as more
/// come: those of a busy replica are among those of every less busy one.
/// </summary>
internal sealed class ObjectHasher(IObjectStateMachine machine, MachineWatch watch)
{
    /// <summary>About so many writes of an interval are taken.</summary>
    private const int Wanted = 16;

    /// <summary>Nothing more is hashed in an interval after so many objects, or bytes.</summary>
    private const int MostObjects = 64;
    private const int MostBytes = 1 << 20;
    private const int MostNameBytes = 48;

    private readonly ArrayBufferWriter<byte> _state = new();
    private TimeSpan _until;
    private ulong _mask;
    private ulong _writes;
    private int _objects;
    private int _bytes;

    public void AfterWrite(ReadOnlySpan<ObjectKey> objects, ulong session, long sequence)
    {
        _writes++;
        var now = watch.Now;
        if (now >= _until)
        {
            var wasIdle = now - _until > watch.CompareInterval;
            _mask = wasIdle ? 0 : BitOperations.RoundUpToPowerOf2(Math.Max(1, _writes / Wanted)) - 1;
            (_until, _writes, _objects, _bytes) = (now + watch.CompareInterval, 0, 0, 0);
        }

        if (((((session + (ulong)sequence) * 0x9E3779B97F4A7C15) >> 32) & _mask) != 0)
        {
            return;
        }

        for (var index = 0; index < objects.Length && _objects < MostObjects && _bytes < MostBytes; index++)
        {
            Hash(objects[index], session, sequence);
        }
    }

    private void Hash(ObjectKey key, ulong session, long sequence)
    {
        _objects++;
        _state.ResetWrittenCount();
        try
        {
            machine.WriteObject(key, _state);
        }
        catch (Exception fault)
        {
            // Reading changes nothing, so the replica can go on.
            watch.Hashes.Obstacle = $"{fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}";
            return;
        }

        _bytes += _state.WrittenCount;
        var name = Encoding.UTF8.GetString(key.Span[..Math.Min(key.Length, MostNameBytes)]).ReplaceLineEndings(" ");
        watch.Hashes.Obstacle = null;
        watch.Hashes.Add(new HashPoint(IsObject: true, name, sequence, session ^ HashWriter.Of(key.Span)),
            HashWriter.Of(_state.WrittenSpan));
    }
}
