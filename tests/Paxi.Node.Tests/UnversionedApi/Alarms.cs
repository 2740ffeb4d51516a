using System.Collections.Concurrent;
using System.Threading.Channels;

namespace Paxi.Node.Tests.UnversionedApi;

/// <summary>Timers that go off when the test says so.</summary>
internal sealed class Alarms : TimeProvider
{
    private readonly ConcurrentQueue<TimerCallback> _due = new();

    public Channel<TimeSpan> Set { get; } = Channel.CreateUnbounded<TimeSpan>();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        _due.Enqueue(callback);
        Set.Writer.TryWrite(dueTime);
        return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
    }

    public void Ring()
    {
        while (_due.TryDequeue(out var callback))
        {
            callback(null);
        }
    }
}
