namespace Shop;

/// <summary>Each way to limit a call, with a reply that comes too late.</summary>
public sealed class DeadlineTests : ShopSpec
{
    [Fact]
    public async Task The_timeout_of_an_ask_expires()
    {
        await Store.Ask(Write, Seconds(0.9));
        await Assert.ThrowsAsync<AskTimeoutException>(() => CutOffStore().Ask(Write, Limit));
    }

    [Fact]
    public async Task The_token_of_an_ask_expires()
    {
        var store = CutOffStore();
        using var deadline = new CancellationTokenSource(Limit);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.Ask(Write, deadline.Token));
    }

    [Fact]
    public async Task WaitAsync_expires()
    {
        await Assert.ThrowsAsync<TimeoutException>(() => CutOffStore().Ask(Write).WaitAsync(Limit));
    }

    [Fact]
    public void The_token_of_an_expectation_expires()
    {
        CutOffStore().Tell(Write);
        using var deadline = new CancellationTokenSource(Limit);
        Assert.ThrowsAny<OperationCanceledException>(() => ExpectMsg<Reply>(cancellationToken: deadline.Token));
    }

    [Fact]
    public async Task GracefulStop_expires()
    {
        var slow = ActorOf(actor => actor.ReceiveAny((_, context) =>
            context.System.Scheduler.ScheduleTellOnce(Seconds(5), context.Self, PoisonPill.Instance, context.Self)));
        Assert.False(await slow.GracefulStop(Limit, "stop"));
    }

    private static TimeSpan Limit => Seconds(0.5);

    private IActorRef CutOffStore()
    {
        Cluster.Network.Partition("c1");
        World.ScheduleOnce(Seconds(5), () => Cluster.Network.Heal());
        return Store;
    }
}
