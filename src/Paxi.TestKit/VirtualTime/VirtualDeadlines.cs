using Akka.TestKit;
using Xunit;
using Xunit.Sdk;

namespace Paxi.TestKit.VirtualTime;

/// <summary>The assertions of one TestKit or probe in which several waits share a deadline.</summary>
internal sealed class VirtualDeadlines
{
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromMilliseconds(100);

    private readonly TestKitBase _kit;
    private readonly TestContext _context;
    private readonly VirtualQueue _queue;
    private TimeSpan? _blockEnd;

    public VirtualDeadlines(TestKitBase kit, TestContext context)
    {
        _kit = kit;
        _context = context;
        _queue = VirtualQueue.Install(
            kit,
            WaitForAkkaAsync,
            () => context.IsOwnThread && !context.World.IsRunning && context.HasUnreadCommandFrom(kit.TestActor));
        context.Install();
    }

    /// <summary>The time that is left in the innermost Within block, or null outside of one.</summary>
    public TimeSpan? Remaining => _blockEnd is { } end ? TimeUntil(end) : null;

    public TimeSpan RemainingOrDefault => Remaining ?? Default;

    private TimeSpan Default => _kit.TestKitSettings.SingleExpectDefault;

    private TimeSpan Now => _context.World.Now;

    public static Func<Task> AsAsync(Action action) => () =>
    {
        action();
        return Task.CompletedTask;
    };

    public async Task<T> FishAsync<T>(Predicate<T> isMessage, TimeSpan? max, string hint)
    {
        var timeout = max ?? RemainingOrDefault;
        var end = Now + timeout;
        while (await WaitForMessageAsync(TimeUntil(end)))
        {
            if (_kit.ReceiveOne(TimeSpan.Zero) is T message && isMessage(message))
            {
                return message;
            }
        }

        throw FailException.ForFailure($"No matching {typeof(T).Name} arrived in {timeout} of virtual time. {hint}");
    }

    public async IAsyncEnumerable<object> ReceiveAsync(int count, TimeSpan? max)
    {
        var timeout = max ?? RemainingOrDefault;
        var end = Now + timeout;
        for (var received = 0; received < count; received++)
        {
            Assert.True(
                await WaitForMessageAsync(TimeUntil(end)),
                $"Only {received} of {count} messages arrived in {timeout} of virtual time.");
            yield return _kit.ReceiveOne(TimeSpan.Zero);
        }
    }

    public IReadOnlyCollection<object> Receive(int count, TimeSpan? max) =>
        ReceiveAsync(count, max).ToListAsync().AsTask().GetAwaiter().GetResult();

    public Task AssertAsync(Func<Task> assertion, TimeSpan? max, TimeSpan? interval, CancellationToken cancellation)
    {
        return PollAsync(AttemptAsync, max, interval);

        async Task<bool> AttemptAsync(bool isLast)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                await assertion();
                return true;
            }
            catch (Exception) when (!isLast)
            {
                return false;
            }
        }
    }

    /// <param name="attempt">Returns whether it succeeded. Its argument says whether it is the last one.</param>
    public async Task<bool> PollAsync(Func<bool, Task<bool>> attempt, TimeSpan? max, TimeSpan? interval)
    {
        var pause = interval ?? DefaultInterval;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(pause, TimeSpan.Zero, nameof(interval));
        var end = Now + (max ?? RemainingOrDefault);

        // Real actors would be handling the messages that the test has sent, so the first attempt must see them do so.
        await DelayAsync(TimeSpan.Zero);
        while (Now < end)
        {
            if (await attempt(false))
            {
                return true;
            }

            await DelayAsync(pause < TimeUntil(end) ? pause : TimeUntil(end));
        }

        return await attempt(true);
    }

    public async Task<T> WithinAsync<T>(
        TimeSpan min, TimeSpan max, Func<Task<T>> block, string? hint, TimeSpan? epsilon)
    {
        var start = Now;
        var outerEnd = _blockEnd;
        var outerDefault = Default;
        var outerSilence = _kit.TestKitSettings.ExpectNoMessageDefault;
        _blockEnd = outerEnd < start + max ? outerEnd : start + max;

        // The odd tick distinguishes a call without a timeout, which lasts until the end of the block.
        var marked = max + TimeSpan.FromTicks(1);
        SetDefaults(marked, marked);
        try
        {
            var result = await block();
            var elapsed = Now - start;
            Assert.True(
                elapsed >= min && elapsed <= max + epsilon.GetValueOrDefault(),
                $"The block took {elapsed} of virtual time, but must take {min} to {max}. {hint}");
            return result;
        }
        finally
        {
            _blockEnd = outerEnd;
            SetDefaults(outerDefault, outerSilence);
        }
    }

    private async Task<bool> WaitForAkkaAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        _context.Pacer.IgnoreTimer(timeout);
        using Pacer.RealWait? realWait =
            CallStack.RealClockMethod() is { } method ? _context.Pacer.BeginRealWait($"Akka's {method}") : null;
        return await _context.WaitUntilAsync(
            () => !_queue.IsEmpty || cancellation.IsCancellationRequested,
            timeout == Default ? RemainingOrDefault : timeout);
    }

    private void SetDefaults(TimeSpan message, TimeSpan silence)
    {
        PrivateMembers.SetProperty(_kit.TestKitSettings, nameof(TestKitSettings.SingleExpectDefault), message);
        PrivateMembers.SetProperty(_kit.TestKitSettings, nameof(TestKitSettings.ExpectNoMessageDefault), silence);
    }

    private TimeSpan TimeUntil(TimeSpan end) => end > Now ? end - Now : TimeSpan.Zero;

    private Task<bool> DelayAsync(TimeSpan span) => _context.WaitUntilAsync(static () => false, span);

    private Task<bool> WaitForMessageAsync(TimeSpan timeout) =>
        _context.WaitUntilAsync(() => !_queue.IsEmpty, timeout);
}
