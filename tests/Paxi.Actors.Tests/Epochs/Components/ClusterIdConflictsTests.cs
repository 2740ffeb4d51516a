using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class ClusterIdConflictsTests : EpochComponentSpec
{
    [Fact]
    public void The_roles_start_when_all_peers_have_answered_the_first_survey()
    {
        Start();
        Parts.Conflicts.SurveyBeforeServing();
        Assert.Equal([B, C], Host.RecipientsOf<EpochIdentity>());

        Parts.Conflicts.OnIdentity(Member(B, ClusterId));
        Assert.True(Parts.Conflicts.IsSuspended);
        Parts.Conflicts.OnIdentity(Member(C, ClusterId));
        Assert.False(Parts.Conflicts.IsSuspended);
        Assert.IsType<EpochChanged>(Assert.Single(Host.ToReplica));
    }

    [Fact]
    public void A_survey_without_answers_times_out()
    {
        Start();
        Parts.Conflicts.SurveyBeforeServing();
        Host.Pass(1.5);
        Parts.Conflicts.OnInterval();
        Assert.True(Parts.Conflicts.IsSuspended);

        Host.Pass(0.5);
        Parts.Conflicts.OnInterval();
        Assert.False(Parts.Conflicts.IsSuspended);
    }

    [Fact]
    public void A_replica_stops_for_a_larger_cluster()
    {
        Start();
        Parts.Conflicts.OnIdentity(Member(B, cluster: 8));
        Parts.Conflicts.OnIdentity(Member(C, cluster: 8));
        Host.Pass(2);
        Parts.Conflicts.OnInterval();
        Assert.True(Parts.Conflicts.IsSuspended);
        Assert.Contains("the other cluster is larger", LastDenial());
    }

    [Fact]
    public void An_epoch_of_another_cluster_is_rejected()
    {
        Start();
        Assert.True(Parts.Conflicts.CheckEpoch(B, EpochOf(2, [A, B, C])));
        Assert.False(Parts.Conflicts.CheckEpoch(B, new Epoch(2, [A, B, C]) { Identity = new(8, 1, []) }));
    }

    private static EpochIdentity Member(ReplicaId peer, ulong cluster) =>
        new(peer, cluster, JournalOf(peer)) { Number = 1, Voters = 3 };
}
