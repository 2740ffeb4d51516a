namespace Shop;

/// <summary>Tasks, real delays and other threads, in the test and in its actors.</summary>
public sealed class TaskTests : ShopSpec
{
    [Fact]
    public void The_test_blocks_on_an_ask()
    {
        Assert.Equal(Outcome.Done, Store.Ask<Reply>(Write, Seconds(3)).Result.Outcome);
    }

    [Fact]
    public async Task Asks_overlap()
    {
        var replies = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Store.Ask<Reply>(Write, Seconds(3))));
        Assert.All(replies, reply => Assert.Equal(Outcome.Done, reply.Outcome));
    }

    [Fact]
    public void ReceiveAsync_handles_one_message_at_a_time()
    {
        var counter = Counter(() => Task.CompletedTask);
        counter.Tell("k");
        counter.Tell("k");
        ExpectMsg(1);
        ExpectMsg(2);
    }

    [Fact]
    public async Task An_actor_awaits_a_delay()
    {
        var counter = Counter(() => Task.Delay(100));
        counter.Tell("k");
        await ExpectMsgAsync(1);
        counter.Tell("k");
        Assert.Throws<FailException>(() => ExpectNoMsg(Seconds(5)));
    }

    [Fact]
    public void A_piped_delay_breaks_the_silence()
    {
        Pipe(async () =>
        {
            await Task.Delay(100);
            return "late";
        });
        Assert.Throws<FailException>(() => ExpectNoMsg(Seconds(5)));
    }

    [Fact]
    public async Task An_actor_reads_a_file()
    {
        var counter = Counter(() => File.ReadAllBytesAsync(typeof(TaskTests).Assembly.Location));
        Assert.Equal(1, await counter.Ask<int>("k"));
    }

    [Fact]
    public async Task A_library_leaves_the_context()
    {
        Assert.Equal("v", await RoundTripAsync());
        Pipe(RoundTripAsync);
        ExpectMsg("v");
        Counter(RoundTripAsync).Tell("n");
        ExpectMsg(1);

        async Task<string?> RoundTripAsync()
        {
            await Store.Ask<Reply>(Write).ConfigureAwait(false);
            return (await Store.Ask<Reply>(Read).ConfigureAwait(false)).Text;
        }
    }

    [Fact]
    public async Task Other_threads_ask()
    {
        var counter = Counter(() => Task.CompletedTask);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(() => counter.Ask("k"))));
        await Parallel.ForAsync(0, 4, async (_, token) => await counter.Ask("k", token));
        Parallel.For(0, 4, _ => counter.Ask("k").Wait());
        Assert.Equal("12", (await Store.Ask<Reply>(Read)).Text);
    }

    [Fact]
    public async Task The_cluster_runs_during_a_delay()
    {
        Store.Tell(Write);
        do
        {
            await Task.Delay(100);
        }
        while (Now < Seconds(0.5));

        ExpectMsg<Reply>(TimeSpan.Zero);
    }

    [Fact]
    public void The_cluster_runs_during_a_wait_for_a_handle()
    {
        using var replied = new ManualResetEvent(false);
        Store.Tell(Read, ActorOf(actor => actor.ReceiveAny((_, _) => replied.Set())));
        Assert.True(replied.WaitOne(1500));
    }
}
