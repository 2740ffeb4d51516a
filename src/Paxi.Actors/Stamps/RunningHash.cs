using Paxi.Actors.Commands;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Stamps;

/// <summary>
/// The hash of a log's entries after <paramref name="Origin"/>, up to and including <paramref name="Slot"/>. Correct
/// replicas have the same value for the same two slots.
/// </summary>
/// <param name="Origin">0, unless the state came from a snapshot without a hash: then that snapshot's slot.</param>
internal readonly record struct LogHash(long Origin, long Slot, ulong Value)
{
    /// <summary>The initial hash of a state whose earlier entries are unknown.</summary>
    public static LogHash StartingAt(long slot) => new(slot, slot, 0);
}

/// <summary>
/// Keeps the <see cref="LogHash"/> of one log after each of its most recent slots, so that replicas at different slots
/// can check that they have executed the same entries. The hash is a sum over the entries, so a replica that does not
/// know the first entries can take their share from a peer. Thread-safe.
/// </summary>
internal sealed class RunningHash
{
    /// <summary>How many slots back a peer's hash can be compared.</summary>
    public const int Window = 4096;

    private readonly Lock _gate = new();
    private readonly ulong[] _sums = new ulong[Window];
    private long _origin;
    private long _first;
    private long _last;
    private ulong _offset;

    public LogHash Latest
    {
        get
        {
            lock (_gate)
            {
                return HashAt(_last);
            }
        }
    }

    /// <summary>Restarts from the given hash, after the state was replaced.</summary>
    public void Reset(LogHash hash)
    {
        lock (_gate)
        {
            (_origin, _first, _last, _offset) = (hash.Origin, hash.Slot, hash.Slot, hash.Value);
            _sums[_last % Window] = 0;
        }
    }

    /// <summary>Adds the batch of the next executed slot.</summary>
    public void Append(Batch batch)
    {
        var checksum = JournalRecord.Crc32C(uint.MaxValue, batch.Payload.Span);
        lock (_gate)
        {
            var sum = _sums[_last++ % Window];
            _sums[_last % Window] = sum + Mix(Mix((ulong)_last) ^ ((ulong)batch.Payload.Length << 32) ^ checksum);
        }
    }

    /// <summary>Null if the slot is not executed yet, or too old.</summary>
    public LogHash? At(long slot)
    {
        lock (_gate)
        {
            return Covers(slot) ? HashAt(slot) : null;
        }
    }

    /// <summary>Compares a peer's hash. One with an earlier origin is adopted, and is then equal.</summary>
    /// <returns>Null if the two cannot be compared.</returns>
    public bool? Matches(LogHash other)
    {
        lock (_gate)
        {
            if (!Covers(other.Slot) || other.Origin > _origin)
            {
                return null;
            }

            if (other.Origin < _origin)
            {
                (_origin, _offset) = (other.Origin, other.Value - _sums[other.Slot % Window]);
            }

            return HashAt(other.Slot) == other;
        }
    }

    /// <summary>A bijection that spreads each bit, so that swapped or repeated entries do not cancel out.</summary>
    private static ulong Mix(ulong value)
    {
        const ulong Odd = 0x9E3779B97F4A7C15;
        value = (value ^ (value >> 32)) * Odd;
        value = (value ^ (value >> 29)) * Odd;
        return value ^ (value >> 32);
    }

    private bool Covers(long slot) => slot >= _first && slot <= _last && _last - slot < Window;

    private LogHash HashAt(long slot) => new(_origin, slot, _sums[slot % Window] + _offset);
}
