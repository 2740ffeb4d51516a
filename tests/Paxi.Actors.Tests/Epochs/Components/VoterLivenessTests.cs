using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Actors.Tests.Epochs.Components;

public sealed class VoterLivenessTests : EpochComponentSpec
{
    [Fact]
    public void With_an_in_sync_set_only_an_echo_proves_that_a_voter_is_alive()
    {
        Start(WithInSyncSet);
        Host.Pass(2);
        Parts.Echoes.BeginRound();
        Parts.Liveness.OnHeartbeat(new EpochHeartbeat(B, 1, IsSynced: true));
        Assert.Equal([B, C], Parts.Liveness.Unreachable().ToArray());

        Parts.Echoes.OnEcho(new HeartbeatEcho(B, 1, Round: 5, Heard: Parts.Echoes.EchoTo(B).Round));
        Assert.Equal([C], Parts.Liveness.Unreachable().ToArray());
        Assert.Equal(5, Parts.Echoes.EchoTo(B).Heard);
    }

    [Fact]
    public void A_pause_of_this_process_does_not_count_against_the_voters()
    {
        Start(WithInSyncSet);
        Host.Pass(2);
        Assert.Equal([B, C], Parts.Liveness.Unreachable().ToArray());
        Parts.Liveness.OnInterval();
        Assert.Empty(Parts.Liveness.Unreachable());
    }
}
