using System.Buffers;
using System.Numerics;
using System.Text;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// Lets replicas detect a diverged custom state machine in protocols that order each object separately. It hashes the
/// objects immediately after a write. A write is executed once, so it identifies a position in the order of each of its
/// objects. Writes are sampled by session and sequence number, at a rate that falls as the load rises, so a busy
/// replica's sample is a subset of that of every less busy one.
/// </summary>
internal sealed class ObjectHasher(IObjectStateMachine machine, MachineMonitor monitor)
{
    /// <summary>The approximate number of writes to sample in an interval.</summary>
    private const int SamplesPerInterval = 16;

    /// <summary>Hashing stops for the interval after this many objects or bytes.</summary>
    private const int MaxObjects = 64;
    private const int MaxBytes = 1 << 20;
    private const int MaxNameBytes = 48;

    private readonly ArrayBufferWriter<byte> _state = new();
    private TimeSpan _intervalEnd;
    private ulong _sampleMask;
    private ulong _writes;
    private int _objects;
    private int _bytes;

    public void AfterWrite(ReadOnlySpan<ObjectKey> objects, ulong session, long sequence)
    {
        _writes++;
        var now = monitor.Now;
        if (now >= _intervalEnd)
        {
            var wasIdle = now - _intervalEnd > monitor.CompareInterval;
            _sampleMask = wasIdle ? 0 : BitOperations.RoundUpToPowerOf2(Math.Max(1, _writes / SamplesPerInterval)) - 1;
            (_intervalEnd, _writes, _objects, _bytes) = (now + monitor.CompareInterval, 0, 0, 0);
        }

        // Fibonacci hashing (the factor is 2^64 divided by the golden ratio) spreads consecutive numbers evenly.
        if (((((session + (ulong)sequence) * 0x9E3779B97F4A7C15) >> 32) & _sampleMask) != 0)
        {
            return;
        }

        for (var index = 0; index < objects.Length && _objects < MaxObjects && _bytes < MaxBytes; index++)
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
            monitor.Hashes.Obstacle = $"{fault.GetType().Name}: {fault.Message.ReplaceLineEndings(" ")}";
            return;
        }

        _bytes += _state.WrittenCount;
        var name = Encoding.UTF8.GetString(key.Span[..Math.Min(key.Length, MaxNameBytes)]).ReplaceLineEndings(" ");
        monitor.Hashes.Obstacle = null;
        monitor.Hashes.Add(new HashPoint(IsObject: true, name, sequence, session ^ HashWriter.Of(key.Span)),
            HashWriter.Of(_state.WrittenSpan));
    }
}
