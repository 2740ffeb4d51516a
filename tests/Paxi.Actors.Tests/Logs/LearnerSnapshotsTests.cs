using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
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
        learner.Parts.Snapshots.Store.MarkLost(2);
        for (var slot = 1; slot <= 3; slot++)
        {
            learner.Parts.Snapshots.ReportAvailability();
            learner.LearnTo(slot);
        }

        Assert.Equal([new Installing(true), new Installing(false)], learner.Take<Installing>("proposer"));
    }

    [Fact]
    public void A_snapshot_never_replaces_a_newer_one()
    {
        using var learner = WithSnapshotOfSlot4();
        var applied = learner.Parts.Applied;
        learner.Parts.Snapshots.Store.Write(3, applied.Ballot, applied.State, isInstall: false, learner.Self);

        Assert.ThrowsAny<InvariantViolationException>(learner.Sync);
        learner.Sync();
        learner.Restart(isNextEpoch: false);
        Assert.Equal(4, learner.Parts.Applied.Slot);
    }

    [Fact]
    public void A_download_never_overwrites_the_stored_snapshot()
    {
        using var learner = WithSnapshotOfSlot4();
        var store = learner.Parts.Snapshots.Store;
        Assert.ThrowsAny<InvariantViolationException>(() => store.BeginDownload(4));
        store.BeginDownload(5);
        Assert.Equal(5, store.DownloadSlot);
    }

    [Theory]
    [InlineData(4)]
    [InlineData(6)]
    public void A_damaged_snapshot_may_be_replaced_by_one_that_is_not_newer(long damaged)
    {
        using var peer = WithSnapshotOfSlot4();
        using var learner = new TestLearner(B);
        learner.LearnTo(damaged);
        learner.Parts.Snapshots.Write(isInstall: false);
        learner.Sync();
        learner.Context.Store.Commit([SnapshotJournal.Drop(damaged)], Assert.Null);
        learner.Restart(isNextEpoch: false);
        Assert.Equal((0, damaged), (learner.Parts.Applied.Slot, learner.Parts.SnapshotSlot));

        learner.Parts.Fetcher.Want(damaged, A);
        learner.Parts.Executor.OnFetched(new CatchUpEntries(A, Truncated: 4, Decided: 4, []));
        learner.DownloadFrom(peer);
        learner.Sync();
        Assert.Equal(4, learner.Parts.Snapshots.Store.Intact?.Slot);
    }

    private static TestLearner WithSnapshotOfSlot4()
    {
        var learner = new TestLearner(A);
        learner.LearnTo(4);
        learner.Sync();
        return learner;
    }
}
