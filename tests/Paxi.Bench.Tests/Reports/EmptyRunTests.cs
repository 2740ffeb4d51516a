using Paxi.Bench.Cli;
using Paxi.Bench.Measurement;
using Paxi.Bench.Reports;
using Paxi.Bench.Results;
using Paxi.Bench.Runs;
using Paxi.Bench.Wan;
using Xunit;

namespace Paxi.Bench.Tests.Reports;

/// <summary>Reports show no figure that was not measured.</summary>
[Trait("Category", "medium")]
public sealed class EmptyRunTests
{
    private const string Warning = "no operation completed during the measurement";

    private static readonly RunResult Full = WithoutCounters(Samples.Run(2, 700, 2, "C"));

    private static readonly RunResult Empty = Full with
    {
        Report = Full.Report with { Operations = 0, Latency = LatencySummary.Of(WanSamples.HistogramOf([])) },
        Latencies = WanSamples.HistogramOf([]),
        Seconds = [],
        Zones = [],
    };

    [Fact]
    public void The_console_has_dashes_and_a_warning()
    {
        var text = ReportWriter.Text(Empty.Report, "title");

        Assert.Contains("mean -  p50 -  p95 -  p99 -  p99.9 -  max -", text, StringComparison.Ordinal);
        Assert.Contains($"warning    {Warning}", text, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"\d µs/operation", text);
        Assert.DoesNotContain(Warning, ReportWriter.Text(Full.Report, "title"), StringComparison.Ordinal);
    }

    [Fact]
    public void Operations_that_all_started_in_the_warm_up_have_no_latency() => Assert.Contains(
        "no latency is known", ReportWriter.Text(Empty.Report with { Operations = 3 }, "title"),
        StringComparison.Ordinal);

    [Fact]
    public void The_page_has_dashes_and_a_warning()
    {
        using var folder = new PageFolder("empty");

        var page = File.ReadAllText(ReportPage.Write(folder.Path, Empty));

        Assert.Contains(Warning, page, StringComparison.Ordinal);
        Assert.Contains("<b>–</b><span>median", page, StringComparison.Ordinal);
        Assert.DoesNotContain(">0.000", page, StringComparison.Ordinal);
    }

    [Fact]
    public void A_zone_without_operations_has_dashes()
    {
        using var folder = new PageFolder("empty-zone");
        var run = Full with { Zones = [.. Full.Zones, new ZoneLatency(2, "O", WanSamples.HistogramOf([]))] };

        var page = File.ReadAllText(ReportPage.Write(folder.Path, run));

        Assert.Matches(">O</td><td[^>]*>0</td>(<td[^>]*>–</td>){5}", page);
    }

    [Fact]
    public void The_table_of_a_sweep_has_dashes_and_counts_one_in_the_singular()
    {
        using var folder = new PageFolder("empty-sweep");
        var sweep = new SweepResult
        {
            Title = "title",
            Variable = "rate",
            Series = [new SweepSeries("paxos", [new SweepPoint("1", Empty.Report with { Replicas = 1, Clients = 1 })])],
            Arguments = [],
            Host = [],
        };

        var page = File.ReadAllText(SweepPage.Write(folder.Path, sweep));

        Assert.Contains("1 run of 2 s, 1 replica, 1 client, over rate", page, StringComparison.Ordinal);
        Assert.Contains(Warning, page, StringComparison.Ordinal);
        Assert.DoesNotContain(">0.000", page, StringComparison.Ordinal);
    }

    [Fact]
    public void A_comparison_takes_no_latency_from_an_empty_turn()
    {
        SweepPoint empty = new("", Empty.Report), full = new("", Full.Report);
        var report = new ComparisonReport(
            [new("paxos", new LocalSpec()), new("raft", new LocalSpec())], null,
            [new Round(1, null, [full, empty]), new Round(2, null, [empty, empty])]);
        using var text = new StringWriter();

        report.Print(text);

        Assert.Contains($"in 1 of 2 turns, {Warning}", text.ToString(), StringComparison.Ordinal);
        Assert.Contains("p50 ms -   p99 ms -", text.ToString(), StringComparison.Ordinal);
        Assert.DoesNotMatch(@"p50 ms [\d.]+ \(0\.000", text.ToString());
    }

    [Fact]
    public void A_comparison_of_regions_has_the_throughput_and_the_warning()
    {
        var busy = Full.Report with { Operations = 61, Seconds = 2 };
        var comparison = new WanComparison(
            "", null,
            [
                new WanPoint("paxos", null, "1", busy, 0, 0, 0, [], []),
                new WanPoint("raft", null, "2", Empty.Report with { Errors = 1, Unknown = 0 }, 0, 0, 0, [], []),
            ]);
        using var text = new StringWriter();

        comparison.Print(text);

        Assert.Matches(@"operations +operations/s .*\s+paxos +61 +30\.5 ", text.ToString());
        Assert.Contains("raft: the latencies omit 1 operation that", text.ToString(), StringComparison.Ordinal);
        Assert.Contains($"raft: {Warning}", text.ToString(), StringComparison.Ordinal);
    }

    private static RunResult WithoutCounters(RunResult run) =>
        run with { Report = run.Report with { Counters = ReplicaCounters.None } };
}
