using Paxi.Bench.Cli;
using Paxi.Bench.Wan;
using Paxi.Protocols;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;

namespace Paxi.Bench.Tests.Wan;

public class WanExperimentTests
{
    [Fact]
    [Trait("Category", "swarm")]
    public void ASeedGivesTheSameRun()
    {
        var settings = Small("wpaxos") with { Distances = new WanDistances(RemoteSigma: 2) };
        var (first, second, other) = (WanExperiment.Run(settings), WanExperiment.Run(settings), WanExperiment.Run(settings with { Seed = 2 }));
        Assert.Equal(first.TraceHash, second.TraceHash);
        Assert.Equal(first.Samples.All, second.Samples.All);
        Assert.NotEqual(first.TraceHash, other.TraceHash);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void ARunIsCompleteAndLinearizable()
    {
        var result = WanExperiment.Run(Small("wpaxos") with { IsChecked = true, Workload = WanWorkload.Conflict(3, 40, new() { K = 10 }) });
        var run = result.Run;
        Assert.True(run.Report.Linearizable, run.Report.Check);
        Assert.Equal(9, run.Report.Replicas);
        Assert.Equal(0, run.Report.Errors + run.Report.Unknown);
        Assert.Equal(3, run.Zones.Count);
        Assert.Equal(run.Latencies.TotalCount, run.Zones.Sum(static zone => zone.Latencies.TotalCount));
        Assert.Equal(run.Report.Operations, run.Seconds.Sum(static second => second.Operations));
        Assert.Equal(3 * 5, run.Ownership.Count);
        Assert.True(result.Steals + result.Forwarded > 0);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void OnlyARegionWithItsOwnPrefixCreatesKeysWhileIsolated()
    {
        var samples = WanExperiment.Run(Small("wpaxos") with
        {
            Workload = WanWorkload.Local(3, 1, new() { Min = 1_000_000, K = 1_000_000, W = 1 }),
            Rate = 10,
            Configuration = """grid.fz = 1, client.timeout = 4s, placement = [{ prefix = "2", zones = [2], fz = 0 }]""",
            Faults = [WanFault.IsolateRegions(TimeSpan.Zero)],
        }).Samples;

        Assert.InRange(samples.Percentile(100, region: 1), 0, 3);
        Assert.All(samples.Done(), static sample => Assert.Equal(1, sample.Region));
        Assert.DoesNotContain(samples.All, static sample => sample.Region == 1 && sample.Outcome != WanOutcome.Done);
    }

    [Theory]
    [InlineData("C")]
    [InlineData("V")]
    [Trait("Category", "swarm")]
    public void TheLeaderIsWhereItShouldBe(string region)
    {
        var matrix = RegionMatrix.Composite.Take("C", "O", "V");
        var home = matrix.IndexOf(region);
        var result = WanExperiment.Run(Small("paxos") with { LeaderRegion = home, Nodes = 1 });
        for (var from = 0; from < 3; from++)
        {
            var expected = matrix[from, home] + matrix.Nearest(home)[0];
            Assert.InRange(result.Samples.Percentile(50, from), expected, expected + 3);
        }
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void ASaturatedReplicaDoesWhatItsMessagesCost()
    {
        var result = WanExperiment.Run(new WanSettings
        {
            Protocol = ProtocolList.Find("paxos"),
            Matrix = new RegionMatrix("one", ["A"], new double[1, 1]),
            Nodes = 1,
            Workload = WanWorkload.Same(1, new()),
            Clients = 16,
            WarmUp = TimeSpan.FromSeconds(1),
            Length = TimeSpan.FromSeconds(3),
            Costs = new MessageCosts(TimeSpan.FromMilliseconds(1.55), TimeSpan.FromMilliseconds(0.4), TimeSpan.FromMilliseconds(0.05)),
        });
        // A request is read, and a reply is written and sent: 2 ms an operation.
        Assert.InRange(result.Run.Report.OperationsPerSecond, 495, 500.5);
    }

    /// <summary>
    /// Three zones of one data centre, batches as live, keys of the own zone. Nine replicas that share two cores pay for what each of them does; here a message costs the replica that reads or writes it, and no other. Commands cost nothing, so this is about messages alone.
    /// </summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void WithAMachineForEachReplicaThreeOwnersDoMoreThanOneLeader()
    {
        var (owners, leader) = (Rate("wpaxos"), Rate("paxos"));
        Assert.True(owners > 1.3 * leader, $"{owners:0} and {leader:0} operations/s");

        static double Rate(string name) => WanExperiment.Run(new WanSettings
        {
            Protocol = ProtocolList.Find(name),
            Matrix = new RegionMatrix("lan", ["1", "2", "3"], new[,] { { 0, 0.43, 0.43 }, { 0.43, 0, 0.43 }, { 0.43, 0.43, 0 } }),
            Workload = WanWorkload.Local(3, 1, new() { K = 200 }),
            Clients = 21,
            WarmUp = TimeSpan.FromSeconds(0.5),
            Length = TimeSpan.FromSeconds(0.3),
            Costs = new MessageCosts(TimeSpan.FromMicroseconds(25), TimeSpan.FromMicroseconds(25), TimeSpan.Zero),
            Configuration = "grid.fz = 0, batch.pace = 2ms, batch.pipeline = 8",
        }).Run.Report.OperationsPerSecond;
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void ProgressBeginsWithTheWarmUpAndALineIsWrittenNowAndThen()
    {
        var seen = new Recorder();
        _ = WanExperiment.Run(Small("wpaxos"), progress: seen);
        Assert.Equal([1, 2, 3, 4, 5, 6, 7], seen.Values.Select(static value => Math.Round(value * 7, 6)));

        using var text = new StringWriter();
        var lines = new WanProgress.Lines(text, TimeSpan.FromHours(1));
        seen.Values.ForEach(lines.Report);
        Assert.Matches("^virtual time: 14 % done, about [0-9]+ s left$", text.ToString().TrimEnd());
    }

    [Fact]
    public void WrongSettingsAreOneLine()
    {
        Assert.Contains("--nodes is 30", Assert.Throws<ArgumentException>(() => WanExperiment.Run(Small("paxos") with { Nodes = 30 })).Message, StringComparison.Ordinal);
        Assert.Contains("the workload is for 2 regions", Assert.Throws<ArgumentException>(() => WanExperiment.Run(Small("paxos") with { Workload = WanWorkload.Same(2, new()) })).Message,
            StringComparison.Ordinal);
        Assert.Contains("K is 0", Assert.Throws<ArgumentException>(() => WanWorkload.Same(3, new() { K = 0 })).Message, StringComparison.Ordinal);
    }

    [ExtendedTheory]
    [InlineData("majority", false)]
    [InlineData("share", true)]
    [Trait("Category", "swarm")]
    public void WithClosedLoopsOnlyThePolicyShareKeepsEveryMedianLocal(string policy, bool isLocal)
    {
        var result = WanExperiment.Run(Small("wpaxos") with
        {
            Matrix = RegionMatrix.Composite,
            Workload = WanWorkload.Normal(5, new() { K = 100, Sigma = 10 }),
            Nodes = 1,
            WarmUp = TimeSpan.FromSeconds(25),
            Configuration = $"grid.fz = 0, steal.policy = {policy}",
            IsChecked = true,
        });
        Assert.True(result.Run.Report.Linearizable, result.Run.Report.Check);
        Assert.Equal(isLocal, Enumerable.Range(0, 5).All(region => result.Samples.Percentile(50, region) < 3));
    }

    private static WanSettings Small(string algorithm) => new()
    {
        Protocol = ProtocolList.Find(algorithm),
        Matrix = RegionMatrix.Composite.Take("C", "O", "V"),
        Workload = WanWorkload.Normal(3, new() { K = 60, Sigma = 10 }),
        Clients = 3,
        WarmUp = TimeSpan.FromSeconds(3),
        Length = TimeSpan.FromSeconds(4),
    };

    private sealed class Recorder : IProgress<double>
    {
        public List<double> Values { get; } = [];

        public void Report(double value) => Values.Add(value);
    }
}
