using Paxi.Bench.Loads;
using Paxi.Bench.Runs;
using Xunit;

namespace Paxi.Bench.Tests.Runs;

public sealed class RunProgressTests
{
    [Fact]
    public void A_preload_reports_its_keys_and_no_estimate_of_the_time()
    {
        var lines = new StringWriter();
        var progress = RunProgress.Lines(lines, 1, TimeSpan.Zero);
        progress.Begin("paxos");

        progress.Tick(new LoadTick("writing the keys", TimeSpan.FromSeconds(1), null, 100) { Total = 900 });

        Assert.EndsWith("paxos: writing the keys, 100 of 900", lines.ToString().TrimEnd(), StringComparison.Ordinal);
    }
}
