using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Zones;

/// <summary>The steps that are due, at most one for each object, and when each goes again.</summary>
/// <param name="retry">The pause after the first try; it doubles up to eight times as much.</param>
internal sealed class Errands(TimeSpan retry)
{
    /// <summary>About so many bytes of steps go in one <see cref="Pace"/>, and in one message.</summary>
    public const int MaxBytes = 512 << 10;

    public static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(10);

    private const int MaxDoublings = 3;

    private readonly Dictionary<ObjectKey, Open> _open = [];

    private readonly SortedSet<Open> _byTime = new(Comparer<Open>.Create(
        static (left, right) => (left.Due, left.Number).CompareTo((right.Due, right.Number))));

    private long _numbers;
    private TimeSpan _paceEnds = TimeSpan.MinValue;
    private int _bytes;

    public int Count => _open.Count;

    /// <summary>When <see cref="TakeDue"/> has something; null while nothing is open.</summary>
    public TimeSpan? Next => _byTime.Min?.Due is var due && _bytes >= MaxBytes && due < _paceEnds ? _paceEnds : due;

    /// <summary>What is due for an object now. One that was due before keeps its times.</summary>
    /// <param name="from">Not before this time.</param>
    public void Set(ObjectKey key, Errand? errand, TimeSpan from)
    {
        if (_open.TryGetValue(key, out var open))
        {
            if (open.Errand == errand)
            {
                return;
            }

            _open.Remove(key);
            _byTime.Remove(open);
        }

        if (errand is not null)
        {
            _open.Add(key, open = new Open(errand, ++_numbers, from) { Due = from + errand.Delay });
            _byTime.Add(open);
        }
    }

    /// <summary>It has not gone after all, and goes with the next pace.</summary>
    public void PutBack(ObjectKey key, TimeSpan now)
    {
        if (_open.TryGetValue(key, out var open))
        {
            open.Tries = Math.Max(0, open.Tries - 1);
            Move(open, now + Pace);
        }
    }

    /// <summary>A new leader has none of what went to the old one.</summary>
    /// <param name="group">Only what is for this group; null for all.</param>
    public void Hurry(int? group, TimeSpan now)
    {
        foreach (var open in _byTime.Where(open => group is null || open.Errand.Group == group).ToArray())
        {
            Move(open, now);
        }
    }

    public List<Errand> TakeDue(TimeSpan now)
    {
        if (now >= _paceEnds)
        {
            (_paceEnds, _bytes) = (now + Pace, 0);
        }

        var due = new List<Errand>();
        while (_bytes < MaxBytes && _byTime.Min is { } open && open.Due <= now)
        {
            var errand = open.Errand.Instead is var (after, other) && now - open.Since > after ? other : open.Errand;
            Move(open, now + (retry * (1 << open.Tries)));
            open.Tries = Math.Min(open.Tries + 1, MaxDoublings);
            due.Add(errand);

            // How long a copy is shows later; a guess bounds their number.
            _bytes += errand.IsCopy ? 1024 : errand.Step.SizeHint;
        }

        return due;
    }

    private void Move(Open open, TimeSpan due)
    {
        _byTime.Remove(open);
        open.Due = due;
        _byTime.Add(open);
    }

    private sealed record Open(Errand Errand, long Number, TimeSpan Since)
    {
        public TimeSpan Due { get; set; }

        public int Tries { get; set; }
    }
}
