using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Xunit;
using static Paxi.Actors.Tests.Logs.TestLearner;

namespace Paxi.Actors.Tests.Logs;

public sealed class LogExecutorTests
{
    [Fact]
    public void Results_are_sent_only_for_slots_that_somebody_waits_for()
    {
        using var learner = new TestLearner(A);
        learner.Learn(Entry(1));
        learner.Learn(Entry(2), isAsked: true);
        Assert.Equal(2, Assert.Single(learner.Take<Executed>(KernelRoles.Gateway)).Slot);
    }

    [Fact]
    public void A_slot_that_the_leader_decided_after_a_gap_is_answered_when_it_has_been_fetched()
    {
        using var learner = new TestLearner(A);
        learner.Learn(Entry(2), isAsked: true);
        Assert.Equal(0, learner.Parts.Executed);
        Assert.Contains(typeof(LearnerLate), learner.Timers.Keys);

        learner.Parts.Executor.OnFetched(new CatchUpEntries(B, 0, 2, [Entry(1), Entry(2)]));
        Assert.Equal(2, Assert.Single(learner.Take<Executed>()).Slot);
        Assert.Equal(2, Assert.Single(learner.Take<LearnedTo>("proposer")).Slot);
        Assert.Empty(learner.Timers);
    }

    [Fact]
    public void A_leased_read_waits_for_everything_that_this_replica_has_decided()
    {
        using var learner = new TestLearner(A);
        learner.LearnTo(1);
        learner.Learn(Entry(3));
        learner.Parts.Executor.OnRead(new ReadAt(Entry(9, "read").Batch, 1, TimeSpan.MaxValue, IsLeased: true));
        learner.LearnTo(2);
        Assert.Empty(learner.Take<Executed>());
        learner.LearnTo(3);
        Assert.Equal(3, Assert.Single(learner.Take<Executed>()).ExecutedTo);
    }

    [Fact]
    public void A_fetched_entry_that_is_not_decided_is_not_executed()
    {
        using var learner = new TestLearner(A);
        learner.Parts.Executor.OnFetched(new CatchUpEntries(B, 0, 1, [Entry(1), Entry(2)]));
        Assert.Equal(1, learner.Parts.Executed);
    }
}
