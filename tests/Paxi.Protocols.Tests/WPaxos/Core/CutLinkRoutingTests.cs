using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A key leaves its zone if a cut link prevents that zone from serving it. Times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class CutLinkRoutingTests
{
    private const string Homes = "steal.homes { \"ca/\" = 1, \"va/\" = 3 }\n";
    private const int RoundTrip = 60;

    [Fact]
    public void The_keys_of_a_failed_owner_leave_a_zone_that_cannot_run_phase_1()
    {
        using var cluster = new ThreeRegionCluster("grid.fz = 0", nodes: 3);
        var keys = cluster.Create(Virginia, "k", 3);
        cluster.Advance(0.5);
        cluster.Simulated.Node("3.1").Crash();
        Cut(cluster, ["2.1", "2.2", "2.3"], ["3.2", "3.3"]);

        Assert.InRange(cluster.Time(California, Write(keys[0])), 0, 5 * RoundTrip);
        Assert.InRange(cluster.Time(California, Transfer(keys[1], keys[2])), 0, 5 * RoundTrip);
    }

    [Fact]
    public void A_home_that_cannot_run_phase_1_keeps_its_keys_and_others_create_the_new_ones()
    {
        using var cluster = new ThreeRegionCluster(Homes + "grid.fz = 0\nsteal.policy = immediate");
        cluster.Do(Virginia, Write("va/old"));
        Cut(cluster, ["2.1"], ["3.1"]);

        cluster.Do(California, Write("va/new"));
        cluster.Do(California, Transfer("va/a", "va/b"));
        cluster.Do(California, Write("va/old"));
        cluster.Advance(0.5);
        Assert.Equal(Virginia, cluster.ZoneOf("va/old"));
    }

    [Fact]
    public void A_key_returns_only_when_its_home_can_run_phase_1()
    {
        using var cluster = new ThreeRegionCluster(Homes + "grid.fz = 0");
        Cut(cluster, ["2.1"], ["3.1"]);
        cluster.Do(California, Transfer("ca/k", "va/k"));
        for (var write = 0; write < 10; write++)
        {
            cluster.Advance(0.2);
            Assert.InRange(cluster.Time(California, Write("va/k")), 0, RoundTrip / 2.0);
        }

        Cut(cluster, ["2.1"], ["3.1"], isCut: false);
        Assert.Equal(Virginia, cluster.ZoneOf("va/k"));
    }

    [Fact]
    public void Keys_stay_available_if_their_home_does_not_report_the_cut()
    {
        var protocol = new PlantedProtocol(new PlantedBug("plain heartbeats", "", "")
        {
            Checks = [],
            Protocol = WPaxosProtocol.WPaxos,
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Peers] = Seams.Hands(static context =>
                    context.Sending(static (_, message) => (message as PartialHeartbeat)?.PeerHeartbeat ?? message)),
            },
        });
        using var cluster = new ThreeRegionCluster(Homes + "grid.fz = 0", protocol);
        Cut(cluster, ["2.1"], ["3.1"]);

        cluster.Do(California, Transfer("va/a", "va/b"));
        cluster.Do(California, Write("va/k"));
        for (var use = 0; use < 10; use++)
        {
            cluster.Advance(0.2);
            Assert.InRange(cluster.Time(California, Write("va/k")), 0, 2 * RoundTrip);
            Assert.InRange(cluster.Time(California, Transfer("va/a", "va/b")), 0, 2 * RoundTrip);
        }
    }

    /// <param name="knowsOlderBallot">Otherwise, the replica knows no ballot at all.</param>
    [Theory]
    [InlineData(Homes, false)]
    [InlineData(Homes, true)]
    [InlineData("", true)]
    public void A_replica_that_has_missed_the_ballot_of_an_unreachable_owner_needs_no_retry(
        string settings, bool knowsOlderBallot)
    {
        using var cluster = new ThreeRegionCluster(settings, nodes: 3);
        if (knowsOlderBallot)
        {
            cluster.Create(California, "ca/", 3);
            cluster.Advance(0.5);
            cluster.Simulated.Node("1.1").Restart();
        }

        Cut(cluster, ["1.1"], ["3.1"]);
        var keys = cluster.Create(California, "ca/", 3);
        cluster.Advance(0.5);

        // Besides the round trip to California, phase 1 and the revocation of the lease take up to four.
        Assert.InRange(cluster.Time(Virginia, Write(keys[0])), 0, 5 * RoundTrip);

        // A transaction also places a hold, and takes its second key.
        Assert.InRange(cluster.Time(Virginia, Transfer(keys[1], keys[2])), 0, 7 * RoundTrip);
    }

    private static void Cut(ThreeRegionCluster cluster, string[] left, string[] right, bool isCut = true)
    {
        foreach (var (one, other) in left.SelectMany(one => right.Select(other => (one, other))))
        {
            cluster.Simulated.Network.Link(one, other).IsCut = isCut;
            cluster.Simulated.Network.Link(other, one).IsCut = isCut;
        }

        cluster.Advance(1.5);
    }
}
