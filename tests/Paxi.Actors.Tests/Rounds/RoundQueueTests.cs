using Paxi.Actors.Rounds;
using Xunit;

namespace Paxi.Actors.Tests.Rounds;

/// <summary>Requests that share a question.</summary>
public sealed class RoundQueueTests
{
    private static readonly TimeSpan s_pace = TimeSpan.FromMilliseconds(2);
    private readonly RoundQueue<int> _queue = new(pipeline: 2, s_pace, maxCount: 3, maxBytes: 100);

    [Fact]
    public void The_first_request_is_sent_at_once_and_later_ones_are_batched()
    {
        Assert.Null(_queue.Wait(default));
        _queue.Add(1, 10, default);
        Assert.Equal(TimeSpan.Zero, _queue.Wait(default));
        Assert.Equal([1], _queue.Take(default));
        _queue.Add(2, 10, default);
        Assert.Equal(s_pace, _queue.Wait(default));
        Assert.Equal(TimeSpan.Zero, _queue.Wait(s_pace));

        // As much as a question takes goes at once.
        _queue.Add(3, 90, default);
        Assert.Equal(TimeSpan.Zero, _queue.Wait(default));
        Assert.Equal([2, 3], _queue.Take(default));

        // Two are under way.
        _queue.Add(4, 10, s_pace);
        Assert.Null(_queue.Wait(10 * s_pace));
        Assert.Equal(s_pace, _queue.Since);
        _queue.Open--;
        Assert.Equal(TimeSpan.Zero, _queue.Wait(10 * s_pace));
    }

    [Fact]
    public void A_question_is_bounded_and_what_is_too_long_goes_alone()
    {
        foreach (var (request, bytes) in new[] { (1, 1), (2, 1), (3, 1), (4, 1), (5, 500), (6, 1) })
        {
            _queue.Add(request, bytes, default);
        }

        Assert.Equal([1, 2, 3], _queue.Take(default));
        Assert.Equal([4], _queue.Take(default));
        Assert.Equal([5], _queue.Take(default));
        Assert.Equal([6], _queue.Take(default));
    }
}
