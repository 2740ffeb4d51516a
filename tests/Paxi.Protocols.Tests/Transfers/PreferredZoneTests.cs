using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Xunit;

namespace Paxi.Protocols.Tests.Transfers;

/// <summary>The setting <c>leader.preferred-zones</c>. All times are virtual.</summary>
public sealed class PreferredZoneTests : HandoverSpec
{
    private const string Settings = "leader { preferred-zones = \"3, 2\", stable-period = 2s }";

    private static readonly ReplicaId s_unlisted = new(1, 1);
    private static readonly ReplicaId s_second = new(2, 1);
    private static readonly ReplicaId s_best = new(3, 1);

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void The_leader_moves_once_to_the_best_zone_after_the_stable_period(string algorithm)
    {
        Start(algorithm, Settings);
        var leaders = RecordLeaders();
        Advance(900);
        Assert.Equal(s_unlisted, Leader);

        Advance(10_000);

        Assert.Equal([s_unlisted, s_best], leaders);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void The_second_zone_leads_while_the_first_is_down(string algorithm)
    {
        Start(algorithm, Settings);
        var leaders = RecordLeaders();
        Cluster.Node(s_best).Crash();
        Advance(5_000);
        Assert.Equal(s_second, Leader);

        Cluster.Node(s_best).Start();
        Advance(6_000);

        Assert.Equal([s_unlisted, s_second, s_best], leaders);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    [Trait("Category", "swarm")]
    public void A_voter_that_could_not_win_an_election_interrupts_no_request(string algorithm)
    {
        Start(algorithm, "leader { preferred-zones = 3, stable-period = 2s }", zones: 5);
        CutFromOtherFollowers(s_best);
        Advance(800);
        StartLoad([s_unlisted]);

        Advance(1_000);

        EndLoad();
        Assert.Equal(s_unlisted, Leader);
        Assert.InRange(LongestRequest, 0, 120);
    }

    [Fact]
    public void A_transfer_does_not_rely_on_the_quorum_that_earlier_probes_found()
    {
        Start("paxos", "leader.preferred-zones = 3, quorum { q1 = 4, q2 = 2 }", zones: 5);
        Cluster.Node("4.1").Crash();
        Cluster.Node("5.1").Crash();
        Advance(10);

        Assert.Equal(new TransferResult(TransferOutcome.TargetUnavailable, s_unlisted), Transfer(s_unlisted, s_best));
    }

    [Fact]
    public void A_voter_that_keeps_failing_within_the_stable_period_never_leads()
    {
        Start("paxos", "leader { preferred-zones = 3, stable-period = 2s }");
        var leaders = RecordLeaders();
        for (var round = 0; round < 8; round++)
        {
            Cluster.Node(s_best).Crash();
            Advance(600);
            Cluster.Node(s_best).Start();
            Advance(1_700);
        }

        Assert.Equal([s_unlisted], leaders);
    }

    [Fact]
    public void A_voter_that_fails_whenever_it_leads_is_tried_less_and_less_often()
    {
        Start("paxos", "leader { preferred-zones = 3, stable-period = 2s }");
        var waits = new List<double>();
        for (var round = 0; round < 4; round++)
        {
            var since = Cluster.World.Now;
            Cluster.World.Run(() => Leader == s_best, TimeSpan.FromSeconds(60));
            waits.Add((Cluster.World.Now - since).TotalSeconds);
            Advance(100);
            Cluster.Node(s_best).Crash();
            Cluster.World.Run(() => Leader != s_best, TimeSpan.FromSeconds(60));
            Cluster.Node(s_best).Start();
        }

        Assert.Equal([4, 8, 16], waits.Skip(1).Select(Math.Floor));
    }

    [Fact]
    public void Replicas_with_opposite_preferences_do_not_pass_leadership_back_and_forth()
    {
        Start("paxos", "leader { preferred-zones = 3, stable-period = 2s }");
        var leaders = RecordLeaders();
        Cluster.OwnSettings[s_best] =
            Reference.Section(ConfigurationFactory.ParseString("leader { preferred-zones = 1, stable-period = 2s }"));
        Cluster.Node(s_best).Restart();

        Advance(10_000);

        Assert.Equal([s_unlisted], leaders);
    }

    [Fact]
    public void A_transfer_without_a_target_selects_the_best_zone()
    {
        Start("paxos", "leader { preferred-zones = \"1, 3\" }");

        Assert.Equal(new TransferResult(TransferOutcome.Transferred, s_best), Transfer(s_unlisted, null));
    }

    [Theory]
    [InlineData("none", true)]
    [InlineData("2", true)]
    [InlineData("\"2, 1,3\"", true)]
    [InlineData("\"2, 2\"", false)]
    [InlineData("\"2,\"", false)]
    [InlineData("\"\"", false)]
    [InlineData("1.1", false)]
    [InlineData("65536", false)]
    [InlineData("[2, 1]", true)]
    [InlineData("[2, 2]", false)]
    public void The_setting_is_validated(string value, bool isValid)
    {
        var written = ConfigurationFactory.ParseString($"leader.preferred-zones = {value}").Root.GetObject();

        var fault = SettingsCheck.FindFault(written, Reference.Whole.GetConfig("paxi").Root.GetObject(), "");

        Assert.Equal(isValid, fault is null);
        Assert.True(isValid || fault!.Message.EndsWith("such as [2, 1]", StringComparison.Ordinal), fault?.Message);
    }

    /// <summary>The present leader, and each different one after it.</summary>
    private List<ReplicaId> RecordLeaders()
    {
        List<ReplicaId> leaders = [Leader];
        Cluster.Elected += () =>
        {
            if (leaders[^1] != Leader)
            {
                leaders.Add(Leader);
            }
        };
        return leaders;
    }
}
