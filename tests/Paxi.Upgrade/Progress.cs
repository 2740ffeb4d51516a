using System.Collections.Concurrent;
using System.Diagnostics;

namespace Paxi.Upgrade;

/// <summary>What all writers together have seen.</summary>
internal sealed class Progress
{
    private readonly Lock _lock = new();
    private long _last = Stopwatch.GetTimestamp();

    public string Event { get; set; } = "before the upgrade";

    public long Acknowledged { get; private set; }

    public long Failed { get; private set; }

    public long Unknown { get; private set; }

    public TimeSpan Gap { get; private set; }

    public string GapEvent { get; private set; } = "";

    public ConcurrentQueue<string> Problems { get; } = new();

    public void Begin() => _last = Stopwatch.GetTimestamp();

    public void Problem(string text) => Problems.Enqueue(text);

    public void Note(Outcome outcome)
    {
        lock (_lock)
        {
            switch (outcome)
            {
                case Outcome.Done:
                    Acknowledged++;
                    NoteEnd();
                    break;
                case Outcome.Failed:
                    Failed++;
                    break;
                default:
                    Unknown++;
                    break;
            }
        }
    }

    /// <summary>The time since the last acknowledged write counts, also when no other follows.</summary>
    public void NoteEnd()
    {
        lock (_lock)
        {
            var now = Stopwatch.GetTimestamp();
            if (Stopwatch.GetElapsedTime(_last, now) is var gap && gap > Gap)
            {
                (Gap, GapEvent) = (gap, Event);
            }

            _last = now;
        }
    }
}
