using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Actors.Tests.Roles;

public sealed class BoundedQueueTests
{
    private readonly BoundedQueue<string> _queue = new(maxBytes: 100, maxCommands: 10, TimeSpan.FromSeconds(2));

    [Theory]
    [InlineData(40, 4, true)]
    [InlineData(41, 4, false)]
    [InlineData(40, 5, false)]
    public void An_item_fits_if_it_exceeds_neither_limit(long bytes, int commands, bool fits)
    {
        _queue.Add("first", 60, 6);
        Assert.Equal(fits, _queue.Fits(bytes, commands));
    }

    [Fact]
    public void Taking_and_clearing_free_the_room()
    {
        _queue.Add("first", 60, 6);
        _queue.Add("second", 40, 1);
        Assert.True(_queue.IsFull);
        Assert.Equal("first", _queue.Take());
        Assert.Equal((false, 40, 1), (_queue.IsFull, _queue.Bytes, _queue.Commands));
        _queue.Clear();
        Assert.Equal((0, 0, 0), (_queue.Count, _queue.Bytes, _queue.Commands));
    }

    [Fact]
    public void Each_item_expires_at_its_own_age()
    {
        _queue.Add("first", 1, now: TimeSpan.FromSeconds(1));
        _queue.Add("second", 1, now: TimeSpan.FromSeconds(2));
        var now = TimeSpan.FromSeconds(3);
        Assert.True(_queue.HasExpired(now));
        _queue.Take();
        Assert.Equal((false, TimeSpan.FromSeconds(1)), (_queue.HasExpired(now), _queue.TimeLeft(now)));
        Assert.True(_queue.HasExpired(TimeSpan.MaxValue));
        _queue.Take();
        Assert.False(_queue.HasExpired(TimeSpan.MaxValue));
    }
}
