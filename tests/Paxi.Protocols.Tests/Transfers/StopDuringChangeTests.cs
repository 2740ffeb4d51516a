using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Protocols.Tests.Transfers;

/// <summary>An orderly stop that overlaps with a membership change, which restarts the roles twice.</summary>
[Trait("Category", "medium")]
public sealed class StopDuringChangeTests : HandoverSpec
{
    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_leader_that_is_stopped_between_two_epochs_hands_over(string algorithm)
    {
        Start(algorithm, zones: 5);
        var (former, remaining) = (Leader, Followers[0]);
        Cluster.ChangeMembers(remaining, [], [Followers[^1]]);
        for (var step = 0; step < 2_000 && IsRunning(); step++)
        {
            Advance(0.05);
        }

        Assert.False(IsRunning());

        Cluster.StopOrderly(former);
        Cluster.World.Run(() => !Cluster.Node(former).IsUp, 2 * HandOver.Timeout);

        Assert.NotEqual(former, Leader);

        bool IsRunning() => Cluster.StatusOf(former)?.State == ReplicaState.Running;
    }

    [Fact]
    public void A_stopping_replica_declines_transfers_and_redirects_clients_in_later_epochs()
    {
        Start("paxos", zones: 5);
        var stopping = Followers[0];
        Cluster.HandOver(stopping, static () => { });
        Advance(10);

        var changes = Cluster.ChangeMembers(Leader, [], [Followers[^1]]);
        Advance(2_000);

        Assert.Single(changes);
        Assert.Equal(4, Cluster.Epochs.Newest.Members.Length);
        Assert.Equal(TransferOutcome.TargetUnavailable, Transfer(Leader, stopping).Outcome);
        Reply? reply = null;
        Cluster.AddClient([stopping]).Send(new Get("k"), answer => reply = answer);
        Advance(500);
        Assert.NotEqual(Outcome.Done, reply?.Outcome);
    }
}
