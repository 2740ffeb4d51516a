using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Zones;

/// <summary>A command that waits until the row of one of its objects changes.</summary>
/// <param name="Until">It waits no longer.</param>
/// <param name="Group">Is to serve it, and is led here; null where it only pauses on its way.</param>
internal sealed record Waiter(Request Command, IReadOnlyList<ObjectKey> Objects, TimeSpan Until, int? Group)
{
    /// <summary>Tells those of the same time apart.</summary>
    public long Number { get; init; }
}

/// <summary>The commands that wait, by object and by time; bounded in number and bytes.</summary>
internal sealed class WaitingCommands(int maxCommands)
{
    private const long MaxBytes = 64 << 20;

    /// <summary>About what the tables take for each object of a command.</summary>
    private const int ObjectBytes = 192;

    private static readonly Comparer<Waiter> ByTime = Comparer<Waiter>.Create(
        static (left, right) => (left.Until, left.Number).CompareTo((right.Until, right.Number)));

    private readonly SortedSet<Waiter> _all = new(ByTime);
    private readonly Dictionary<ObjectKey, SortedSet<Waiter>> _byObject = [];
    private long _bytes;
    private long _numbers;

    public int Count => _all.Count;

    /// <summary>The one whose time ends first.</summary>
    public Waiter? First => _all.Min;

    /// <summary>The group that the latest command needs the object in; null when none does.</summary>
    public int? NeededIn(ObjectKey key) => _byObject.GetValueOrDefault(key)?.Max!.Group;

    public bool TryAdd(Waiter waiter)
    {
        if (_all.Count >= maxCommands || _bytes >= MaxBytes)
        {
            return false;
        }

        waiter = waiter with { Number = ++_numbers };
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

    /// <summary>Those that wait until that time at most.</summary>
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
