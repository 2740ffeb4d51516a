using Paxi.Bench.Measurement;
using Xunit;

namespace Paxi.Bench.Tests.Measurement;

public sealed class CpuUseTests
{
    /// <summary>Core 3 is busy or stolen, core 0 is idle or waits for a disk, and core 32 is half busy.</summary>
    private const string Stat = """
        cpu  110 10 10 110 40 5 5 10 7 0
        cpu0 0 0 0 60 40 0 0 0 0 0
        cpu3 60 10 10 0 0 5 5 10 7 0
        cpu32 50 0 0 50 0 0 0 0 0 0
        intr 1 2 3
        """;

    [Theory]
    [InlineData("1,ffffffff", 0.5)]
    [InlineData("1", 0)]
    [InlineData("8", 1)]
    [InlineData("00000001,00000008", 0.75)]
    public void Only_the_allowed_cores_count(string mask, double busy)
    {
        var sample = Read(new() { ["/proc/stat"] = Stat, ["/proc/self/status"] = $"Cpus_allowed:\t{mask}" });

        Assert.Equal(new CpuUse(busy, 0), sample.Since(default));
    }

    [Theory]
    [InlineData("0::/", "/sys/fs/cgroup/cpu.stat")]
    [InlineData("0::/system.slice/bench.scope", "/sys/fs/cgroup/system.slice/bench.scope/cpu.stat")]
    [InlineData("1:cpu:/docker/1f", "/sys/fs/cgroup/cpu/cpu.stat")]
    public void An_exhausted_quota_is_saturation_although_cores_are_free(string group, string file)
    {
        var sample = Read(
            new() { ["/proc/stat"] = Stat, ["/proc/self/cgroup"] = group, [file] = "nr_periods 30\nnr_throttled 9" });

        Assert.Matches("quota ran out in 40 % of periods", CpuUse.Warning([sample.Since(new(0, 0, 5, 20))]));
        Assert.Null(CpuUse.Warning([sample.Since(new(0, 0, 9, 20))]));
    }

    [Fact]
    public void Without_counters_there_is_no_warning() => Assert.Null(CpuUse.Warning([Read([]).Since(Read([]))]));

    [Theory]
    [InlineData(1024, 100, 0.85, true)]
    [InlineData(1024, 100, 0.84, false)]
    [InlineData(1, 0, 1, true)]
    [InlineData(64, 0, 1, false)]
    public void Only_a_saturated_latency_run_has_a_warning(int clients, double rate, double busy, bool warns)
    {
        var report = new LoadReport
        {
            Algorithm = "paxos",
            Replicas = 3,
            Clients = clients,
            Rate = rate,
            Cpu = new CpuUse(busy, 0),
            Seconds = 1,
            Operations = 100,
            Errors = 0,
            Unknown = 0,
            Latency = new LatencySummary(1, 1, 2, 3, 4, 5),
        };

        string[] outputs = [ReportWriter.Text(report, "title"), ReportWriter.Json(report), Bottleneck.Remark(report)];
        Assert.All(outputs, text => Assert.Equal(warns, text.Contains(CpuUse.Saturated, StringComparison.Ordinal)));
    }

    private static CpuSample Read(Dictionary<string, string> files) =>
        CpuSample.Read(path => files.GetValueOrDefault(path)?.Split('\n') ?? []);
}
