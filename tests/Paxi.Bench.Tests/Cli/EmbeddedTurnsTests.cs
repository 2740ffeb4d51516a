using Paxi.Bench.Cli;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Xunit;

namespace Paxi.Bench.Tests.Cli;

public sealed class EmbeddedTurnsTests
{
    [Theory]
    [InlineData(3, 0)]
    [InlineData(0, 3)]
    public async Task A_run_with_unsuccessful_operations_gives_no_ratio(int errors, int unknown)
    {
        using var directory = new TemporaryDirectory(null);
        using var json = new StringWriter();

        var fault = await Assert.ThrowsAsync<BenchException>(() => EmbeddedTurns.RunAsync(
            ["paxi", "dotnext"], 1, RunFolder.Create(directory.Path, "embedded"), json, (system, _, report) =>
            {
                report.Write(system == "paxi"
                    ? """{"ops_per_second":100,"errors":0,"unknown":0}"""
                    : $$"""{"ops_per_second":10,"errors":{{errors}},"unknown":{{unknown}}}""");
                return Task.FromResult(0);
            }));

        Assert.Contains("3 operations of dotnext", fault.Message, StringComparison.Ordinal);
        Assert.Empty(json.ToString());
    }
}
