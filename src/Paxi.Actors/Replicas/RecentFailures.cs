namespace Paxi.Actors.Replicas;

/// <summary>Counts the failures of a replica's roles within a sliding window.</summary>
internal sealed class RecentFailures(TimeSpan window)
{
    /// <summary>The times of the failures, oldest first. The pause before each restart bounds their number.</summary>
    private readonly Queue<TimeSpan> _times = [];

    /// <returns>The number of failures in the window that ends now, including this one.</returns>
    public int Add(TimeSpan now)
    {
        _times.Enqueue(now);
        while (now - _times.Peek() > window)
        {
            _times.Dequeue();
        }

        return _times.Count;
    }
}
