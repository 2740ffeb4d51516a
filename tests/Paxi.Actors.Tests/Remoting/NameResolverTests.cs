using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Paxi.Actors.Remoting;
using Xunit;

namespace Paxi.Actors.Tests.Remoting;

/// <summary>Each lookup blocks until the test gives it an answer.</summary>
public sealed class NameResolverTests : IDisposable
{
    private const int MaxNames = 4;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly IPAddress[] Old = [IPAddress.Parse("127.0.0.2")];
    private static readonly IPAddress[] New = [IPAddress.Parse("127.0.0.3")];

    private readonly BlockingCollection<Func<IPAddress[]>> _answers = [];
    private readonly Clock _clock = new();
    private readonly NameResolver _resolver;

    public NameResolverTests() => _resolver = new NameResolver(_ => _answers.Take()(), _clock, MaxNames);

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

    [Fact]
    public async Task A_lookup_that_hangs_for_hours_returns_the_last_answer_until_it_completes()
    {
        await ResolveAsync(Old, after: TimeSpan.Zero);
        for (var hour = 0; hour < 3; hour++)
        {
            _clock.Advance(TimeSpan.FromHours(1));
            var result = _resolver.ResolveAsync("db1");
            _clock.Advance(NameResolver.SlowAfter);
            Assert.Equal(Old, await result.WaitAsync(WaitTimeout));
        }

        Assert.Equal(New, await ResolveAsync(New, after: TimeSpan.Zero));
    }

    [Theory]
    [InlineData(SocketError.TryAgain)]
    [InlineData(SocketError.NoRecovery)]
    [InlineData(SocketError.NoData)]
    [InlineData(SocketError.HostNotFound)]
    public async Task Lookups_that_fail_for_hours_return_the_last_answer(SocketError error)
    {
        foreach (var answer in new[] { Old, New })
        {
            Assert.Equal(answer, await ResolveAsync(answer, after: TimeSpan.Zero));
            for (var hour = 0; hour < 3; hour++)
            {
                _clock.Advance(TimeSpan.FromHours(1));
                Assert.Equal(answer, await FailAsync("db1", error));
            }
        }
    }

    [Fact]
    public async Task A_slow_lookup_after_an_empty_answer_returns_the_last_address()
    {
        await ResolveAsync(Old, after: TimeSpan.Zero);
        Assert.Equal(Old, await ResolveAsync([], after: TimeSpan.Zero));

        Assert.Equal(Old, await ResolveAsync(New, after: NameResolver.SlowAfter));
    }

    [Fact]
    public async Task A_name_that_has_never_resolved_reports_the_failure_and_waits_for_a_slow_answer()
    {
        var fault = await Assert.ThrowsAsync<SocketException>(() => FailAsync("db1"));
        Assert.Equal(SocketError.TryAgain, fault.SocketErrorCode);

        Assert.Equal(New, await ResolveAsync(New, after: TimeSpan.FromHours(1)));
    }

    [Fact]
    public async Task Names_that_never_resolve_do_not_displace_a_known_address()
    {
        await ResolveAsync(Old, after: TimeSpan.Zero);
        for (var other = 0; other <= MaxNames; other++)
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            await Assert.ThrowsAsync<SocketException>(() => FailAsync($"other{other}"));
        }

        Assert.Equal(Old, await FailAsync("db1"));
    }

    [Fact]
    public async Task A_full_resolver_forgets_only_the_least_recently_used_name()
    {
        await ResolveAsync(Old, after: TimeSpan.Zero);
        for (var other = 0; other < MaxNames; other++)
        {
            _clock.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal(Old, await FailAsync("db1"));
            await ResolveAsync($"other{other}", () => New, after: TimeSpan.Zero);
        }

        Assert.Equal(Old, await FailAsync("db1"));
        Assert.Equal(New, await FailAsync("other1"));
        await Assert.ThrowsAsync<SocketException>(() => FailAsync("other0"));
    }

    public void Dispose() => _answers.Dispose();

    private Task<IPAddress[]> FailAsync(string host, SocketError error = SocketError.TryAgain) =>
        ResolveAsync(host, () => throw new SocketException((int)error), after: TimeSpan.Zero);

    private Task<IPAddress[]> ResolveAsync(IPAddress[] answer, TimeSpan after) =>
        ResolveAsync("db1", () => answer, after);

    private Task<IPAddress[]> ResolveAsync(string host, Func<IPAddress[]> answer, TimeSpan after)
    {
        var result = _resolver.ResolveAsync(host);
        _clock.Advance(after);
        _answers.Add(answer);
        return result.WaitAsync(WaitTimeout);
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
