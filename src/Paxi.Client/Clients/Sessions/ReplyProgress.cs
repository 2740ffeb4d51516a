namespace Paxi.Actors.Clients;

/// <summary>
/// Records when the requests of a session got results. A request is waiting in a queue, and not overdue, for as long as
/// results arrive for it or for earlier ones. Sequence numbers can stand in for the requests. Times are ticks of the
/// monotonic clock.
/// </summary>
internal sealed class ReplyProgress
{
    /// <summary>Requests and times ascend, because a result replaces the entries from its request on.</summary>
    private readonly List<(long Request, long At, long Timeout)> _results = [];

    /// <param name="timeout">How long later requests may now wait for the next result.</param>
    public void OnResult(long request, long timeout, long now)
    {
        var earlier = CountUpTo(request - 1);
        _results.RemoveRange(earlier, _results.Count - earlier);
        _results.Add((request, now, timeout));
    }

    /// <summary>When this request or an earlier one last got a result; the minimum if that is not known.</summary>
    public (long At, long Timeout) LastResultUpTo(long request)
    {
        var count = CountUpTo(request);
        return count == 0 ? (long.MinValue, 0) : (_results[count - 1].At, _results[count - 1].Timeout);
    }

    /// <summary>Forgets the results before a time, except for the last of them.</summary>
    public void ForgetBefore(long time) =>
        _results.RemoveRange(0, Math.Max(0, _results.FindLastIndex(result => result.At < time)));

    private int CountUpTo(long request) => _results.Count == 0 || _results[^1].Request <= request
        ? _results.Count
        : ~_results.BinarySearch((request, long.MaxValue, 0));
}
