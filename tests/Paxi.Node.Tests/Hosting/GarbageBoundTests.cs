using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class GarbageBoundTests
{
    private const long Mega = 1 << 20;

    /// <summary>A small replica is left to the runtime; a large one has a quarter of garbage at most.</summary>
    [Theory]
    [InlineData(100, 10, false)]
    [InlineData(130, 10, true)]
    [InlineData(130, 1_000, false)]
    [InlineData(260, 1_000, true)]
    [InlineData(900, 4_000, false)]
    [InlineData(1_100, 4_000, true)]
    public void The_garbage_limit_is_proportional_to_the_live_heap(long garbage, long live, bool isTooMuch) =>
        Assert.Equal(isTooMuch, GarbageBound.IsTooMuch(garbage * Mega, live * Mega));

    /// <summary>It must not outlive the server that runs it.</summary>
    [Fact]
    public async Task It_ends_when_it_is_cancelled()
    {
        using var cancellation = new CancellationTokenSource();
        var keeping = GarbageBound.KeepAsync(cancellation.Token);
        Assert.False(keeping.IsCompleted);
        await cancellation.CancelAsync();
        await keeping.WaitAsync(TimeSpan.FromSeconds(30));
    }
}
