using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Authors;

public sealed class VoteCheckTests
{
    private const string OfClients = "no phantom values, failed means without effect";
    private const string OfLinearizable = $"{OfClients}, acknowledged writes survive, monotonic reads";
    private const string OfExecution = "exactly once, snapshots, states equal";

    private const string OfLog = "epochs agree, agreement, decided by a quorum, one value per ballot, "
        + $"one leader per ballot, promises, executed prefix, {OfExecution}, {OfLinearizable}";

    [Theory]
    [InlineData("paxos paxos_groups chain hpaxos sdpaxos blockchain", OfLog)]
    [InlineData("wpaxos m2paxos kpaxos", $"{OfLog}, atomic transactions")]
    [InlineData("vpaxos wankeeper", $"{OfLog}, one history per object")]
    [InlineData("epaxos", "epochs agree, instances agree, committed by a quorum, conflicts are seen, "
        + $"one order of conflicts, {OfExecution}, {OfLinearizable}")]
    [InlineData("abd", "epochs agree, registers")]
    [InlineData("dynamo", $"epochs agree, registers, {OfClients}, replicas converge, versions survive")]
    public void Built_in_protocols_have_all_their_checks(string algorithms, string checks)
    {
        foreach (var protocol in algorithms.Split(' ').Select(ProtocolList.Find))
        {
            using var cluster = new SimulatedCluster(protocol, new ClusterOptions { Zones = 3 });
            Assert.Equal(checks, string.Join(", ", cluster.Checks.Names));
            Assert.Empty(cluster.Checks.Skipped);
            Assert.True(protocol.Promises is { PaxosVotes: true } or { Order: CommandOrder.None });
        }
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData(false, null)]
    [InlineData(true, "decided by a quorum")]
    public void A_protocol_need_not_report_votes(bool? paxosVotes, string? violated)
    {
        var silent = new Variant(static context => Variant.OnVote(context, static (_, _) => { }), paxosVotes);

        var report = SimulationRun.Run(silent, Variant.Calm);

        Assert.Equal((violated, violated is null), (report.Violation?.Check, report.Passed));
    }

    [Theory]
    [InlineData(null, "promises")]
    [InlineData(false, null)]
    [InlineData(true, "promises")]
    public void Reported_votes_are_checked_unless_the_protocol_opts_out(bool? paxosVotes, string? violated)
    {
        var report = SimulationRun.Run(new Variant(PromisesTooMuch, paxosVotes), Variant.Calm);

        Assert.Equal((violated, violated is null), (report.Violation?.Check, report.Passed));
        Assert.Equal(
            paxosVotes is null, $"{report.Violation}".Contains("PaxosVotes = false", StringComparison.Ordinal));

        static ReplicaContext PromisesTooMuch(ReplicaContext context)
        {
            context.Observer.Promised(context.Self, "", new Ballot(9, context.Self));
            return context;
        }
    }

    [Theory]
    [InlineData(null, false, true)]
    [InlineData(null, true, false)]
    [InlineData(false, false, false)]
    public void The_report_names_the_checks_that_were_skipped_for_lack_of_votes(
        bool? paxosVotes, bool reportsVotes, bool isSkipped)
    {
        var protocol = new Variant(
            context => reportsVotes ? context : Variant.OnVote(context, static (_, _) => { }), paxosVotes);
        var run = SimulationRun.Run(protocol, Variant.Calm);
        var tally = new SimulateTally(run.Options.Seed, 1);
        tally.Add(run);
        var report = new SimulateReport(new SimulateOptions { Algorithm = protocol.Name }, tally, TimeSpan.Zero);
        using var text = new StringWriter();

        report.Write(text, protocol, static failed => failed);

        const string line = "SKIPPED in 1 of 1 seeds, because no vote was reported: "
            + "decided by a quorum, one value per ballot, one leader per ballot, promises.";
        Assert.Equal(isSkipped, text.ToString().Contains(isSkipped ? line : "SKIPPED", StringComparison.Ordinal));
        Assert.Equal(isSkipped, report.Json().Contains("skipped_checks", StringComparison.Ordinal));
    }

    [Fact]
    public void A_violation_before_the_first_vote_counts_when_votes_are_reported()
    {
        var protocol = new Variant(static context =>
        {
            context.Observer.Led(context.Self, "", new Ballot(1, context.Members[0]));
            return context;
        });

        Assert.Equal("one leader per ballot", SimulationRun.Run(protocol, Variant.Calm).Violation?.Check);
    }
}
