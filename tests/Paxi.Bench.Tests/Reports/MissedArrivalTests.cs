using Paxi.Bench.Measurement;
using Paxi.Bench.Reports;
using Paxi.Bench.Results;
using Paxi.Bench.Runs;
using Xunit;

namespace Paxi.Bench.Tests.Reports;

/// <summary>Reports show what percentiles and whole seconds hide: missed arrivals and short outages.</summary>
[Trait("Category", "medium")]
public sealed class MissedArrivalTests
{
    private static readonly RunResult Run = WithMisses(Samples.Run(10, 700, 2, "C", "V"));

    [Fact]
    public void The_line_of_the_percentiles_has_them()
    {
        var line = ReportWriter.Text(Run.Report, "title").Split('\n')
            .Single(static line => line.Contains("latency ms", StringComparison.Ordinal));

        Assert.Contains("3,000 missed arrivals (30 %)", line, StringComparison.Ordinal);
    }

    [Fact]
    public void The_files_and_charts_of_a_run_have_them()
    {
        using var folder = new PageFolder("missed");

        RunFolder.Create(folder.Path, "local").Write(Run, null);

        var page = Read(folder, "report.html");
        Assert.Contains("<b>3,000</b><span>missed", page, StringComparison.Ordinal);
        Assert.Contains("Latency by percentile, without 3,000 missed arrivals (30 %)", page, StringComparison.Ordinal);
        Assert.Contains("3,000 missed arrivals", Read(folder, "latency.hgrm"), StringComparison.Ordinal);
        Assert.EndsWith(",missed", Read(folder, "seconds.csv").Split('\n')[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "up to 30 % of arrivals missed")]
    [InlineData(false, "1000 (30 % missed)")]
    public void The_table_and_charts_of_several_runs_have_them(bool isPaired, string inChart)
    {
        using var folder = new PageFolder($"missed-{isPaired}");
        var sweep = new SweepResult
        {
            Title = "title",
            Variable = "rate",
            IsPaired = isPaired,
            Series = [new SweepSeries("paxos", [new SweepPoint("1000", Run.Report)])],
            Arguments = [],
            Host = [],
        };

        var page = File.ReadAllText(SweepPage.Write(folder.Path, sweep));

        Assert.Contains(">missed</th>", page, StringComparison.Ordinal);
        Assert.Contains(">3,000</td>", page, StringComparison.Ordinal);
        Assert.Contains(inChart, page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(10, "each 100 ms")]
    [InlineData(100, "the slowest and the fastest 100 ms")]
    public void An_outage_within_a_second_is_drawn(int seconds, string legend)
    {
        using var folder = new PageFolder($"outage-{seconds}");
        long[] ticks = [.. Enumerable.Range(0, seconds * 10).Select(static tick => tick is >= 42 and < 45 ? 0L : 70)];

        var page = ReportPage.Write(folder.Path, Samples.Run(seconds, 700) with { Ticks = ticks });

        Assert.Contains(legend, File.ReadAllText(page), StringComparison.Ordinal);
    }

    private static string Read(PageFolder folder, string name) => File.ReadAllText(Path.Combine(folder.Path, name));

    private static RunResult WithMisses(RunResult run) => run with
    {
        Report = run.Report with { Rate = 1000, Operations = 7000, Missed = 3000, Counters = ReplicaCounters.None },
    };
}
