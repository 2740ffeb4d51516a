using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Zones;

/// <summary>A command that waits for one of its objects to move (see ZoneMessages.cs).</summary>
/// <param name="Until">The deadline of the wait.</param>
/// <param name="Group">The locally led group that will serve it; null if it only pauses between hops.</param>
internal sealed record Waiter(Request Command, IReadOnlyList<ObjectKey> Objects, TimeSpan Until, int? Group)
{
    /// <summary>A sequence number that orders waiters with the same deadline.</summary>
    public long Number { get; init; }
}

/// <summary>The waiting commands, indexed by object and by deadline. Their count and bytes are bounded.</summary>
internal sealed class WaitingCommands(int maxCommands)
{
    private const long MaxBytes = 64 << 20;

    /// <summary>The approximate memory overhead for each object of a command.</summary>
    private const int ObjectBytes = 192;

    private static readonly Comparer<Waiter> ByTime = Comparer<Waiter>.Create(
        static (left, right) => (left.Until, left.Number).CompareTo((right.Until, right.Number)));

    private readonly SortedSet<Waiter> _all = new(ByTime);
    private readonly Dictionary<ObjectKey, SortedSet<Waiter>> _byObject = [];
    private long _bytes;
    private long _lastNumber;

    public int Count => _all.Count;

    /// <summary>The waiter with the earliest deadline.</summary>
    public Waiter? First => _all.Min;

    /// <summary>The group in which the newest waiting command needs the object; null if none does.</summary>
    public int? NeededIn(ObjectKey key) => _byObject.GetValueOrDefault(key)?.Max!.Group;

    public bool TryAdd(Waiter waiter)
    {
        if (_all.Count >= maxCommands || _bytes >= MaxBytes)
        {
            return false;
        }

        waiter = waiter with { Number = ++_lastNumber };
        _all.Add(waiter);
        _bytes += SizeOf(waiter);
        foreach (var key in waiter.Objects)
        {
            if (!_byObject.TryGetValue(key, out var waiters))
            {
                _byObject.Add(key, waiters = new SortedSet<Waiter>(ByTime));
            }

            waiters.Add(waiter);
        }

        return true;
    }

    public Waiter[] Take(ObjectKey key) => _byObject.TryGetValue(key, out var waiters) ? Remove([.. waiters]) : [];

    /// <summary>Removes and returns the waiters whose deadline is at or before that time.</summary>
    public Waiter[] TakeUntil(TimeSpan time) => Remove([.. _all.TakeWhile(waiter => waiter.Until <= time)]);

    private static long SizeOf(Waiter waiter) => waiter.Command.Payload.Length + (ObjectBytes * (long)waiter.Objects.Count);

    private Waiter[] Remove(Waiter[] waiters)
    {
        foreach (var waiter in waiters)
        {
            _all.Remove(waiter);
            _bytes -= SizeOf(waiter);
            foreach (var key in waiter.Objects)
            {
                _byObject[key].Remove(waiter);
                if (_byObject[key].Count == 0)
                {
                    _byObject.Remove(key);
                }
            }
        }

        return waiters;
    }
}
