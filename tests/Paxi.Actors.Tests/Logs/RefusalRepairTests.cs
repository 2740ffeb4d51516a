using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;
using Xunit;
using static Paxi.Actors.Tests.Logs.TestLearner;

namespace Paxi.Actors.Tests.Logs;

public sealed class RefusalRepairTests
{
    [Fact]
    public void A_refusal_waits_for_all_voters_and_later_results_for_a_majority()
    {
        using TestLearner a = Start(A, acceptsBad: false), b = Start(B, acceptsBad: false), c = Start(C, false);
        a.Learn(Entry(3), isAsked: true);
        Assert.Empty(a.Take<Executed>());
        var query = a.Take<RefusalQuery>()[0];
        Ask(a, b, query);
        Assert.Equal(3, Assert.Single(a.Take<Executed>(KernelRoles.Gateway)).Slot);
        Ask(a, c, query);
        Assert.Equal(2, Assert.Single(a.Take<Executed>()).Slot);
    }

    [Fact]
    public void A_snapshot_is_not_committed_before_the_verdict()
    {
        using TestLearner a = Start(A, acceptsBad: false), b = Start(B, acceptsBad: false), c = Start(C, false);
        a.LearnTo(4);
        a.Sync();
        Assert.Equal(0, a.Parts.SnapshotSlot);
        var query = a.Take<RefusalQuery>()[0];
        Ask(a, b, query);
        Ask(a, c, query);
        a.Sync();
        Assert.Equal(4, a.Parts.SnapshotSlot);
    }

    [Fact]
    public void A_diverged_replica_drops_its_results_and_takes_the_state_of_a_peer()
    {
        using TestLearner a = Start(A, acceptsBad: false), b = Start(B, acceptsBad: true), c = Start(C, true);
        var query = a.Take<RefusalQuery>()[0];
        Ask(a, b, query);
        Ask(a, c, query);
        Assert.True(a.Parts.Repair.IsDiverged);
        Assert.False(a.Parts.Snapshots.IsServing);

        Assert.True(b.Parts.Repair.Handle(Assert.Single(a.Take<SnapshotWish>(B))));
        b.Sync();
        a.DownloadFrom(b);
        a.Sync();
        Assert.True(a.Parts.Snapshots.IsServing);
        Assert.Equal((2, "1"), (a.Parts.SnapshotSlot, a.Parts.Unanswered.ToString()));
        Assert.Empty(a.Take<Executed>());
    }

    [Fact]
    public void Without_the_repair_a_refusal_is_answered_at_once()
    {
        using var learner = new TestLearner(A);
        learner.LearnTo(1);
        learner.Learn(Entry(2, "bad"), isAsked: true);
        Assert.IsType<Executed>(Assert.Single(learner.Outbox).Message);
    }

    private static TestLearner Start(ReplicaId self, bool acceptsBad)
    {
        var learner = new TestLearner(self, isRepaired: true, acceptsBad);
        learner.LearnTo(1);
        learner.Learn(Entry(2, "bad"), isAsked: true);
        return learner;
    }

    private static void Ask(TestLearner asker, TestLearner voter, RefusalQuery query)
    {
        Assert.True(voter.Parts.Repair.Handle(query));
        Assert.True(asker.Parts.Repair.Handle(Assert.Single(voter.Take<RefusalReport>(asker.Context.Self))));
    }
}
