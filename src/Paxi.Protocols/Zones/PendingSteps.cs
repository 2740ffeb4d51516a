using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Zones;

/// <summary>
/// Schedules and retries the steps that this replica must send, at most one for each object. A step is a log command
/// that moves or copies an object between groups (see ZoneMessages.cs). Steps share the logs with client commands, so a
/// window limits the bytes in flight. Each kind of step has its own window for each group, so that a dead zone delays
/// no other, and copies delay no step that a client waits for.
/// </summary>
/// <param name="retry">The delay after the first attempt. It doubles up to eight times this value.</param>
internal sealed class PendingSteps(TimeSpan retry)
{
    /// <summary>The size of a window, which is also the approximate size limit of a message.</summary>
    public const int MaxBytes = 512 << 10;

    private const int MaxDoublings = 3;

    private static readonly Comparer<Open> ByTime = Comparer<Open>.Create(
        static (left, right) => (left.Due, left.Number).CompareTo((right.Due, right.Number)));

    private readonly Dictionary<ObjectKey, Open> _open = [];
    private readonly Dictionary<(int Group, string Verb), Window> _windows = [];

    /// <summary>The pending steps by due time, except those that wait for room in their window.</summary>
    private readonly SortedSet<Open> _byTime = new(ByTime);

    private long _lastNumber;

    public int Count => _open.Count;

    /// <summary>When to call <see cref="TakeDue"/> next; null if no step is pending.</summary>
    public TimeSpan? Next => _byTime.Min?.Due;

    /// <summary>Sets or clears an object's pending step. An unchanged step keeps its schedule.</summary>
    /// <param name="from">The earliest time at which the step may be sent.</param>
    public void Set(ObjectKey key, PendingStep? pendingStep, TimeSpan from)
    {
        if (_open.TryGetValue(key, out var open))
        {
            if (open.PendingStep == pendingStep)
            {
                return;
            }

            _open.Remove(key);
            _byTime.Remove(open);
            open.Window.Waiting.Remove(open);
            SetSize(open, 0);
        }

        if (pendingStep is not null)
        {
            var windowKey = (pendingStep.Group, pendingStep.Step.Verb);
            var window = _windows.GetValueOrDefault(windowKey) ?? (_windows[windowKey] = new Window());
            _open.Add(
                key, open = new Open(pendingStep, window, ++_lastNumber, from) { Due = from + pendingStep.Delay });
            _byTime.Add(open);
        }
    }

    /// <summary>Records the real sizes of copies, and queues those that did not fit the reply again.</summary>
    public void Take(Copied copied, TimeSpan now)
    {
        foreach (var pendingStep in copied.Filled)
        {
            if (_open.GetValueOrDefault(pendingStep.Step.Object) is { PendingStep.IsCopy: true, Bytes: > 0 } open)
            {
                SetSize(open, pendingStep.Step.SizeHint);
            }
        }

        foreach (var key in copied.Left)
        {
            if (_open.GetValueOrDefault(key) is { PendingStep.IsCopy: true, Bytes: > 0 } open)
            {
                open.Tries = 0;
                Reschedule(open, now);
                SetSize(open, 0);
            }
        }
    }

    /// <summary>Frees the window of an oversized object's copy. It is retried, because the object may shrink.</summary>
    public void Take(TooLarge large)
    {
        if (_open.GetValueOrDefault(large.Object) is { PendingStep.IsCopy: true, Bytes: > 0 } open)
        {
            // The size is not 0, which would mean that the step has not been admitted.
            SetSize(open, 1);
        }
    }

    /// <summary>Retries steps immediately, because a new leader lacks those that were sent to the old one.</summary>
    /// <param name="group">The group whose steps are retried; null for all.</param>
    public void RetryNow(int? group, TimeSpan now)
    {
        foreach (var open in _byTime.Where(open => group is null || open.PendingStep.Group == group).ToArray())
        {
            open.Tries = 0;
            Reschedule(open, now);
        }
    }

    public List<PendingStep> TakeDue(TimeSpan now)
    {
        var due = new List<PendingStep>();
        while (_byTime.Min is { } open && open.Due <= now)
        {
            if (open.Bytes == 0)
            {
                _byTime.Remove(open);
                open.Window.Waiting.Add(open);
                Admit(open.Window);
                continue;
            }

            var pendingStep =
                open.PendingStep.Instead is var (after, other) && now - open.Since > after ? other : open.PendingStep;
            due.Add(open.Tries % 2 == 0 ? pendingStep : pendingStep with { IsDetour = true });
            Reschedule(open, now + (retry * (1 << (int)Math.Min(open.Tries++, MaxDoublings))));
        }

        return due;
    }

    private void SetSize(Open open, int bytes)
    {
        open.Window.Bytes += bytes - open.Bytes;
        open.Bytes = bytes;
        Admit(open.Window);
    }

    private void Admit(Window window)
    {
        while (window.Bytes < MaxBytes && window.Waiting.Min is { } next)
        {
            window.Waiting.Remove(next);
            next.Bytes = next.PendingStep.Step.SizeHint;
            window.Bytes += next.Bytes;
            _byTime.Add(next);
        }
    }

    private void Reschedule(Open open, TimeSpan due)
    {
        _byTime.Remove(open);
        open.Due = due;
        _byTime.Add(open);
    }

    private sealed class Window
    {
        public SortedSet<Open> Waiting { get; } = new(ByTime);

        public long Bytes { get; set; }
    }

    private sealed record Open(PendingStep PendingStep, Window Window, long Number, TimeSpan Since)
    {
        public TimeSpan Due { get; set; }

        public long Tries { get; set; }

        /// <summary>The bytes that the step occupies in its window; 0 until it is admitted.</summary>
        public int Bytes { get; set; }
    }
}
