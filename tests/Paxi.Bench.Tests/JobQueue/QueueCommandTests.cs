using System.Text.Json;
using Paxi.Bench.Cli;
using Paxi.Bench.Processes;
using Paxi.Node.Cli;
using Paxi.Tests;
using Xunit;

namespace Paxi.Bench.Tests.JobQueue;

[Trait("Category", "medium")]
public sealed class QueueCommandTests
{
    private const string Short = "--warm-up 0 --seconds 1 --rate 5";

    [Theory]
    [InlineData("--systems wpaxos-local", "expected one or more of etcd,wpaxos-leases,paxos,")]
    [InlineData("--simulate --systems etcd,paxos", "etcd cannot be simulated")]
    [InlineData("--simulate --data somewhere", "--data has no effect with --simulate")]
    [InlineData("--simulate --set thriftyy=on", "thriftyy")]
    [InlineData("--simulate --systems wpaxos-homes --set grid.fz=7", "fz")]
    [InlineData("--simulate --set {", "--set")]
    public async Task A_wrong_option_is_reported_in_one_line(string words, string part)
    {
        var error = new StringWriter();

        var status = await BenchCommandLine.RunAsync(BenchCommandLine.Create(), ["queue", .. words.Split(' ')], error);

        Assert.Equal(ExitStatus.Usage, status);
        Assert.Contains(part, Assert.Single(error.ToString().TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_simulated_job_on_paxos_takes_three_trips_to_the_leader_and_its_quorum()
    {
        var result = await RunAsync($"--simulate --systems paxos {Short}");

        Assert.Equal("Ohio", result.GetProperty("leader").GetString());
        int[] roundTrips = [49 + 11, 11, 11 + 11];
        Assert.Equal(roundTrips, JobMedians(result).Select(static median => (int)(median / 3)));
    }

    [Theory]
    [InlineData("wpaxos-leases")]
    [InlineData("wpaxos-homes")]
    public async Task A_simulated_run_passes_its_check_and_depends_only_on_its_seed(string system)
    {
        var line = $"--simulate --systems {system} {Short}";

        Assert.Equal((await RunAsync(line)).ToString(), (await RunAsync(line)).ToString());
    }

    [LinuxFact]
    [Trait("Category", "processes")]
    public Task A_job_on_wpaxos_waits_three_times_for_another_region() => RunProcessesAsync("wpaxos-homes");

    [ProgramFact("etcd")]
    [Trait("Category", "etcd-users")]
    public Task A_job_on_etcd_waits_three_times_for_another_region() => RunProcessesAsync("etcd");

    private static async Task RunProcessesAsync(string system)
    {
        using var data = new TemporaryDirectory(null);

        var result = await RunAsync($"--systems {system} --regions O,V {Short}", "--data", data.Path);

        Assert.All(JobMedians(result), static median => Assert.InRange(median, 3 * 11, double.MaxValue));
        Assert.Empty(Directory.GetFileSystemEntries(data.Path));
    }

    private static IEnumerable<double> JobMedians(JsonElement result) => result.GetProperty("regional").EnumerateArray()
        .Where(static row => row.GetProperty("operation").GetString() == "job")
        .Select(static row => row.GetProperty("median_ms").GetDouble());

    private static async Task<JsonElement> RunAsync(string line, params string[] more)
    {
        var (error, output) = (new StringWriter(), new StringWriter());
        string[] arguments = ["queue", "--json", .. line.Split(' '), .. more];
        var status = await BenchCommandLine.RunAsync(BenchCommandLine.Create(), arguments, error, output);
        Assert.True(status == ExitStatus.Good, $"{error}{output}");
        return Assert.Single(JsonElement.Parse(output.ToString()).GetProperty("results").EnumerateArray());
    }
}
