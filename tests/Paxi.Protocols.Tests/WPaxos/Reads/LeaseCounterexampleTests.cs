using System.Collections.Immutable;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.World;
using Xunit;
using static Paxi.Protocols.Tests.Planted.OwnerLeaseBugs;
using static Paxi.Protocols.Tests.WPaxos.LeaseCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Why each rule of the owner leases is needed. In every schedule, another replica acknowledges a write, and then the
/// previous owner reads. It returns the old value with the planted bug, and the new one without it.
/// </summary>
[Trait("Category", "medium")]
public sealed class LeaseCounterexampleTests
{
    [Fact]
    public void A_thief_waits_for_the_lease() => Refute(ThiefDoesNotWait, StealFromIsolatedOwner);

    [Fact]
    public void The_last_executed_slot_shows_the_previous_owner() =>
        Refute(ExecutedBallotIsIgnored, StealFromIsolatedOwner);

    [Fact]
    public void A_renewal_after_a_lapse_reports_the_stolen_key() => Refute(LossesAreNotReported, static cluster =>
    {
        StealFromIsolatedOwner(cluster);
        ResumeRenewals(cluster);
    });

    [Fact]
    public void A_restart_ends_the_stream_of_losses() => Refute(StreamIsIgnored, static cluster =>
    {
        StealFromIsolatedOwner(cluster);
        RestartPeers(cluster);
        ResumeRenewals(cluster);
    });

    [Fact]
    public void An_overflow_ends_the_stream_of_losses() => Refute(StreamIsIgnored, static cluster =>
    {
        const int KeyBytes = 1000;
        var keys = Enumerable.Range(0, (GrantedLeases.MaxLossBytes / KeyBytes) + 1)
            .Select(static index => FormattableString.Invariant($"{index}").PadRight(KeyBytes, 'k')).ToList();
        keys.ForEach(key => cluster.Write(Owner, "first", key));
        StealFromIsolatedOwner(cluster);
        keys.ForEach(key => cluster.Write(Thief, "second", key));
        ResumeRenewals(cluster);
    });

    [Fact]
    public void A_restarted_acceptor_lists_everybody() => Refute(RestartedAcceptorListsNobody, static cluster =>
    {
        cluster.TakeLease();
        cluster.IsolateOwner();
        RestartPeers(cluster);
        cluster.Write(Thief, "new");
    });

    [Fact]
    public void A_lease_outlasts_the_removal_of_its_holder() => Refute(FormerMembersAreNotListed, static cluster =>
    {
        cluster.TakeLease();
        cluster.Simulated.Network.CutOneWay(["1.2", "1.3"], ["1.1"]);
        var answers = cluster.Simulated.ChangeMembers(Thief, [], [Owner]);
        cluster.Simulated.World.Run(() => answers.Count > 0);
        Assert.Null(answers[0].Error);
        cluster.Write(Thief, "new");
    });

    /// <summary>Without a slot of the owner, the thief takes the third replica for the previous owner.</summary>
    [Fact]
    public void An_owner_that_has_only_read_holds_no_lease() => Refute(LeaseNeedsNoNewSlot, static cluster =>
    {
        cluster.Write(Third, "old");
        cluster.Drops = static (_, message) => message is Accepts;
        cluster.ReadUntilLeased();
        cluster.IsolateOwner();
        cluster.Write(Thief, "new");
    });

    [Fact]
    public void A_lease_allows_for_clock_drift() => Refute(DriftIsIgnored, static cluster =>
    {
        cluster.Simulated.Node(Owner).System.Drift(-300_000);
        cluster.Simulated.Node(Thief).System.Drift(300_000);
        StealFromIsolatedOwner(cluster);
    }, "lease.max-drift = 300000");

    [Fact]
    public void A_lease_counts_from_the_request() => Refute(LeaseCountsFromTheAnswer, static cluster =>
    {
        cluster.TakeLease();
        cluster.Simulated.Network.Link(Thief, Owner).Delay = cluster.Simulated.Network.Link(Third, Owner).Delay =
            DelayDistribution.Constant(TimeSpan.FromMilliseconds(500));
        cluster.Advance(200);
        cluster.IsolateOwner();
        cluster.Write(Thief, "new");
    });

    /// <summary>A second thief would find the vote of the first, and wait only for that replica's promise.</summary>
    [Fact]
    public void A_waiting_thief_proposes_nothing_again() => Refute(ThiefRecoversWhileWaiting, static cluster =>
    {
        cluster.Drops = static (_, message) => message is DecidedUpTo or ObjectState;
        cluster.TakeLease();
        cluster.IsolateOwner();
        cluster.ClientOf(Thief).Send(new Get("k") { Mode = ReadMode.Log }, static _ => { });
        cluster.Advance(100);
        cluster.Write(Third, "new");
    });

    /// <summary>The lease rests on an acceptor that knows the owner's ballot only from a read.</summary>
    [Fact]
    public void A_confirmation_records_the_ballot() => Refute(ConfirmRecordsNothing, static cluster =>
    {
        cluster.Drops = static (peer, message) =>
            peer == Third ? message is not (Confirm or Confirmed or Renew or Renewed) : message is Confirm;
        cluster.TakeLease();
        cluster.Drops = static (peer, message) => peer != Third || message is not (Renew or Renewed);
        cluster.Write(Thief, "new");
    });

    [Fact]
    public void The_promise_of_the_owner_ends_its_lease() => Refute(RouterMissesThePromise, static cluster =>
    {
        cluster.TakeLease();
        cluster.Drops = static (_, message) => message is not (Prepare or Promise);
        cluster.Write(Thief, "new");
    }, "heartbeat-interval = 700ms");

    private static void StealFromIsolatedOwner(LeaseCluster cluster)
    {
        cluster.TakeLease();
        cluster.IsolateOwner();
        cluster.Write(Thief, "new");
    }

    private static void RestartPeers(LeaseCluster cluster)
    {
        cluster.Simulated.Node(Thief).Restart();
        cluster.Simulated.Node(Third).Restart();
        cluster.Advance(50);
    }

    private static void ResumeRenewals(LeaseCluster cluster)
    {
        cluster.Drops = static (_, message) => message is not (Renew or Renewed);
        cluster.Advance(300);
    }

    private static void Refute(
        ImmutableDictionary<string, Plant> bug, Action<LeaseCluster> schedule, string settings = "")
    {
        using (var correct = new LeaseCluster(settings: settings))
        {
            schedule(correct);
            Assert.Equal("new", correct.ReadAtOwner());
            correct.Simulated.ThrowIfFailed();
        }

        using var planted = new LeaseCluster(bug, settings);
        schedule(planted);
        Assert.Equal("old", planted.ReadAtOwner());
    }
}
