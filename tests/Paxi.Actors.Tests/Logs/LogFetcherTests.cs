using Paxi.Actors.Logs;
using Xunit;
using static Paxi.Actors.Tests.Logs.TestLearner;

namespace Paxi.Actors.Tests.Logs;

public sealed class LogFetcherTests
{
    [Fact]
    public void The_next_peer_is_asked_after_a_timeout()
    {
        using var learner = new TestLearner(A);
        learner.Parts.Fetcher.Want(5, B);
        Assert.Equal(1, Assert.Single(learner.Take<CatchUp>(B)).FirstSlot);
        Assert.Contains(typeof(CatchUpTimeout), learner.Timers.Keys);
        learner.Parts.Fetcher.OnTimeout();
        Assert.Single(learner.Take<CatchUp>(C));
    }

    [Fact]
    public void Nothing_is_requested_while_too_many_fetched_bytes_wait_for_the_disk()
    {
        using var learner = new TestLearner(A);
        var large = new Learned([Entry(2, new string('x', 1 << 20))]);
        for (var bytes = 0; bytes < LogFetcher.MaxUnconfirmedBytes; bytes += 1 << 20)
        {
            learner.Parts.Fetcher.Store(large);
        }

        learner.Parts.Fetcher.Want(5, B);
        Assert.Empty(learner.Take<CatchUp>());
        learner.Parts.Fetcher.OnStored(LogWire.SizeOf(large.Entries));
        Assert.Single(learner.Take<CatchUp>(B));
    }

    [Fact]
    public void Unconfirmed_entries_are_sent_to_the_keeper_of_the_next_epoch()
    {
        using var learner = new TestLearner(A);
        Learned confirmed = new([Entry(1)]), unconfirmed = new([Entry(2)]);
        learner.Parts.Fetcher.Store(confirmed);
        learner.Parts.Fetcher.Store(unconfirmed);
        learner.Parts.Fetcher.OnStored(LogWire.SizeOf(confirmed.Entries));
        learner.Restart(isNextEpoch: true);
        Assert.Same(unconfirmed, Assert.Single(learner.Take<Learned>("keeper")));
    }
}
