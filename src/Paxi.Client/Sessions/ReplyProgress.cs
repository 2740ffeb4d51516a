namespace Paxi.Client.Sessions;

/// <summary>
/// Records when the requests of a session got results. A request is waiting in a queue, and not overdue, for as long as
/// results arrive for it or for earlier ones. Times are ticks of the monotonic clock.
/// </summary>
internal sealed class ReplyProgress
{
    /// <summary>Both fields ascend, because a result replaces the entries of its own and all later requests.</summary>
    private readonly List<(long Request, long At)> _results = [];

    public void OnResult(long request, long now)
    {
        var earlier = CountUpTo(request - 1);
        _results.RemoveRange(earlier, _results.Count - earlier);
        _results.Add((request, now));
    }

    /// <summary>When this request or an earlier one last got a result; the minimum if that is not known.</summary>
    public long LastResultUpTo(long request)
    {
        var count = CountUpTo(request);
        return count == 0 ? long.MinValue : _results[count - 1].At;
    }

    /// <summary>Forgets the results before a time, except for the last of them.</summary>
    public void ForgetBefore(long time) =>
        _results.RemoveRange(0, Math.Max(0, _results.FindLastIndex(result => result.At < time)));

    private int CountUpTo(long request) => _results.Count == 0 || _results[^1].Request <= request
        ? _results.Count
        : ~_results.BinarySearch((request, long.MaxValue));
}
