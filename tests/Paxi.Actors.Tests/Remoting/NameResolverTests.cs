using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Paxi.Remoting.Transport;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>Each lookup blocks until the test gives it an answer.</summary>
public sealed class NameResolverTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly IPAddress[] Old = [IPAddress.Parse("127.0.0.2")];
    private static readonly IPAddress[] New = [IPAddress.Parse("127.0.0.3")];

    private readonly BlockingCollection<IPAddress[]> _answers = [];
    private readonly Clock _clock = new();
    private readonly NameResolver _resolver;

    public NameResolverTests() => _resolver = new NameResolver(_ => _answers.Take(), _clock);

    [Fact]
    public async Task A_retry_continues_the_lookup_that_was_given_up()
    {
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => _resolver.ResolveAsync("db1", new CancellationToken(canceled: true)));

        Assert.Equal(Old, await ResolveAsync(Old, after: TimeSpan.Zero));
    }

    [Fact]
    public async Task A_fast_answer_replaces_the_previous_one_at_once()
    {
        await ResolveAsync(Old, after: TimeSpan.Zero);

        Assert.Equal(New, await ResolveAsync(New, after: TimeSpan.Zero));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_slow_lookup_returns_the_previous_answer_only_while_that_is_recent(bool isRecent)
    {
        await ResolveAsync(Old, after: TimeSpan.Zero);
        _clock.Advance(isRecent ? NameResolver.MaxAge / 2 : NameResolver.MaxAge);

        Assert.Equal(isRecent ? Old : New, await ResolveAsync(New, after: NameResolver.SlowAfter));
    }

    [Fact]
    public async Task A_removed_name_loses_its_previous_answer()
    {
        await ResolveAsync(Old, after: TimeSpan.Zero);
        await Assert.ThrowsAsync<SocketException>(() => ResolveAsync([], after: TimeSpan.Zero));

        Assert.Equal(New, await ResolveAsync(New, after: NameResolver.SlowAfter));
    }

    public void Dispose() => _answers.Dispose();

    private Task<IPAddress[]> ResolveAsync(IPAddress[] answer, TimeSpan after)
    {
        var result = _resolver.ResolveAsync("db1");
        _clock.Advance(after);
        _answers.Add(answer);
        return result.WaitAsync(Patience);
    }

    /// <summary>Runs only the last timer that was set.</summary>
    private sealed class Clock : TimeProvider
    {
        private long _now;
        private (long At, Action Fire)? _timer;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _timer = (_now + dueTime.Ticks, () => callback(state));
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }

        public void Advance(TimeSpan time)
        {
            _now += time.Ticks;
            if (_timer is { } timer && timer.At <= _now)
            {
                timer.Fire();
            }
        }
    }
}
