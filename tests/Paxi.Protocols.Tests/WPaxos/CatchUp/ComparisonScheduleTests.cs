using Paxi.Protocols.Tests.Paxos;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Under steady writes, the tables of two replicas are never equal when a heartbeat arrives.</summary>
public sealed class ComparisonScheduleTests() : RoleSpec(WPaxosRoles.Peers, protocol: WPaxosProtocol.WPaxos)
{
    [Theory]
    [InlineData(10, 30)]
    [InlineData(200_000, 30)]
    [InlineData(2_000_000, 300)]
    public void Tables_that_keep_changing_are_compared_less_often_if_they_are_large(long objects, int seconds)
    {
        Exchange(objects, 1);
        Tell(new TablesCompared(Assert.Single(Told<CompareTables>()).Peer, IsComplete: true));
        Exchange(objects, seconds - 2);
        Assert.Empty(Told<CompareTables>());
        Exchange(objects, 2);
        Assert.Equal(Second, Assert.Single(Told<CompareTables>()).Peer);
    }

    [Fact]
    public void A_growing_table_does_not_postpone_its_comparison()
    {
        Exchange(10, 1);
        Tell(new TablesCompared(Assert.Single(Told<CompareTables>()).Peer, IsComplete: true));
        Exchange(2_000_000, 30);
        Assert.Single(Told<CompareTables>());
    }

    /// <summary>The request for recent slots may cover too short a period, as when the clock has stood still.</summary>
    [Fact]
    public void A_large_table_is_compared_within_30_seconds_of_a_loss_and_only_once()
    {
        Exchange(2_000_000, 1);
        Tell(new TablesCompared(Assert.Single(Told<CompareTables>()).Peer, IsComplete: true));
        Tell(new AnnouncementsChecked(new Announced(Second, 1, 1, 1), false, IsNewStart: false, IsRepeated: false));
        Exchange(2_000_000, 1);
        Receive(new RecentSlots(Second, Sent<RecentRequest>(Second)[^1].Number, IsComplete: true, []));
        Exchange(2_000_000, 29);
        Tell(new TablesCompared(Assert.Single(Told<CompareTables>()).Peer, IsComplete: true));
        Exchange(2_000_000, 60);
        Assert.Empty(Told<CompareTables>());
    }

    /// <summary>A large comparison makes heartbeats late, so one that began again each time would never end.</summary>
    [Theory]
    [InlineData(400, false)]
    [InlineData(700, true)]
    public void A_comparison_begins_again_if_the_peer_was_suspected_and_not_if_it_was_late(int silence, bool restarts)
    {
        Exchange(10, 1);
        Assert.Single(Told<CompareTables>());
        Advance(silence);
        Exchange(10, 1);
        Assert.Equal(restarts, Told<CompareTables>().Count > 0);
    }

    [Fact]
    public void An_abandoned_background_comparison_waits_as_long_as_it_has_run()
    {
        Exchange(10, 1);
        Tell(new TablesCompared(Assert.Single(Told<CompareTables>()).Peer, IsComplete: true));
        Exchange(10, 34);
        Assert.Single(Told<CompareTables>());
        Advance(700);
        Exchange(10, 4);
        Assert.Empty(Told<CompareTables>());
        Exchange(10, 3);
        Assert.Single(Told<CompareTables>());
    }

    private void Exchange(long objects, int seconds)
    {
        for (var step = 1UL; step <= 20UL * (ulong)seconds; step++)
        {
            Tell(new TableKnown(objects, 2 * step, HasCaughtUp: true, Dropped: 0, HasSettled: true));
            Receive(new PeerHeartbeat(Second, objects, (2 * step) + 1));

            // An unreachable peer would cause a gap at every tick.
            Receive(new PeerHeartbeat(Third, objects, 2 * step));
            Advance(50);
        }
    }
}
