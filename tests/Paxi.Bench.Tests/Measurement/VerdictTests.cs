using Paxi.Bench.Cli;
using Paxi.Bench.Measurement;
using Paxi.Bench.Tests.Reports;
using Paxi.TestKit.Histories;
using Xunit;

namespace Paxi.Bench.Tests.Measurement;

public sealed class VerdictTests
{
    [Theory]
    [InlineData("abd", 1, "NOT linearizable")]
    [InlineData("dynamo", 0, "not linearizable, and it does not promise to be")]
    public void A_stale_read_fails_only_a_protocol_that_promises_better(string algorithm, int status, string words)
    {
        var now = 0L;
        var history = new HistoryRecorder(() => ++now);
        history.Complete(history.Invoke(1, OperationKind.Set, "k", "new"));
        history.Complete(history.Invoke(2, OperationKind.Get, "k"));

        var run = Samples.Run(seconds: 2, rate: 100).Report with { Algorithm = algorithm, Counters = ReplicaCounters.None };
        var report = run.Judged(history.ToHistory());

        Assert.Equal((false, status), (report.Linearizable, Reporting.Status(report)));
        Assert.Contains(words, ReportWriter.Text(report, "a run"), StringComparison.Ordinal);
    }
}
