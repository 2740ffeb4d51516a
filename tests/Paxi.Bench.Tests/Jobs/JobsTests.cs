using System.Text.Json;
using Paxi.Bench.Jobs;
using Paxi.Bench.Processes;
using Paxi.Node.Cli;
using Paxi.Tests;
using Xunit;

namespace Paxi.Bench.Tests.Jobs;

public sealed class JobsTests
{
    [ProgramFact("etcd", "etcdctl", "etcdutl")]
    [Trait("Category", "etcd-users")]
    public async Task Every_job_succeeds_in_every_system_and_nothing_is_left()
    {
        using var data = new TemporaryDirectory(null);
        string[] arguments = ["jobs", "--json", "--K", "250", "--shape", "random", "--data", data.Path];
        var printed = new List<string>();
        await using var bench = ChildProcess.StartDotnet("bench", "paxi-bench.dll", arguments, printed.Add);
        await bench.Exited.WaitAsync(TimeSpan.FromMinutes(6));

        Assert.True(bench.ExitCode == ExitStatus.Good, string.Join('\n', bench.Log));
        Assert.Empty(Directory.GetFileSystemEntries(data.Path));
        var jobs = JsonElement.Parse(Assert.Single(printed)).GetProperty("jobs").EnumerateArray().ToArray();
        Assert.Equal(
            [new("etcd", 12), new("paxos", 12), new("wpaxos", 12)],
            jobs.CountBy(static job => job.GetProperty("system").GetString()!));
        Assert.All(jobs, static job => Assert.True(job.GetProperty("times_etcd").GetDouble() > 0));
        Assert.All(jobs, static job => Assert.True(job.GetProperty("peak_mib").GetDouble() > 0));
    }

    [Fact]
    public void A_failed_job_has_no_time_and_no_ratio()
    {
        var report = new JobReport(
        [
            new("list", "etcd", 2, 50, null), new("backup", "etcd", null, 40, "refused"),
            new("list", "paxos", 3, 100, null), new("backup", "paxos", 1, 150, null),
        ]);

        Assert.True(report.HasFailure);
        Assert.Equal(
            [
                "job|etcd|paxos", "list|2.000|3.000 (1.50x)", "backup|failed|1.000",
                "peak MiB of a member|50|150 (3.00x)",
            ],
            report.ToTable().Rows.Select(static row => string.Join('|', row)));
    }
}
