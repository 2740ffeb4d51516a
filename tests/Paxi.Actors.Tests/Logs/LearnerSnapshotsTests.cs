using Paxi.Actors.Logs;
using Xunit;
using static Paxi.Actors.Tests.Logs.TestLearner;

namespace Paxi.Actors.Tests.Logs;

public sealed class LearnerSnapshotsTests
{
    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 5)]
    public void A_restart_continues_from_the_snapshot_and_the_next_epoch_from_memory(bool isNextEpoch, long slot)
    {
        using var learner = new TestLearner(A);
        learner.LearnTo(5);
        Assert.Empty(learner.Take<SnapshotDurable>());
        learner.Sync();
        Assert.Equal(4, Assert.Single(learner.Take<SnapshotDurable>("keeper")).Slot);

        learner.Restart(isNextEpoch);
        Assert.Equal((slot, 4), (learner.Parts.Applied.Slot, learner.Parts.SnapshotSlot));
        Assert.Equal(Entry(slot).Ballot, learner.Parts.Applied.Ballot);
    }

    [Fact]
    public void The_proposer_is_told_once_that_the_state_is_lost_and_once_that_it_is_back()
    {
        using var learner = new TestLearner(A);
        learner.Parts.Snapshots.Store.Lose(2);
        for (var slot = 1; slot <= 3; slot++)
        {
            learner.Parts.Snapshots.ReportAvailability();
            learner.LearnTo(slot);
        }

        Assert.Equal([new Installing(true), new Installing(false)], learner.Take<Installing>("proposer"));
    }
}
