using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Paxi.Bench.Cli;
using Paxi.Bench.Processes;
using Paxi.Bench.Versus;
using Paxi.Node.Cli;
using Paxi.Node.Etcd.Messages;
using Paxi.Tests;
using Xunit;

namespace Paxi.Bench.Tests.Versus;

public sealed class VersusEtcdTests
{
    [Fact]
    [Trait("Category", "processes")]
    public async Task Paxi_alone_is_measured_and_nothing_is_left()
    {
        var report = await MeasureAsync("--only watches --warm-up 0 --turns 2 --seconds 0.2 --watchers 10");
        Assert.Equal(2 * 20 * 10, Finding(report, "watches").GetProperty("events").GetInt64());
        Assert.Matches(@"^Grpc\.Net\.Client \d+\.\d+\.\d+$", report.GetProperty("client").GetString());
    }

    [ExtendedFact]
    [Trait("Category", "processes")]
    public async Task The_algorithm_in_the_settings_is_measured_and_reported()
    {
        var report = await MeasureAsync(
            "--only writes --set algorithm=wpaxos --K 300 --warm-up 0 --turns 1 --seconds 0.2 --clients 4");
        Assert.Equal("wpaxos", report.GetProperty("sizes").GetProperty("algorithm").GetString());
        Assert.Equal(0, Finding(report, "writes").GetProperty("failed").GetInt64());
    }

    [ExtendedFact]
    [Trait("Category", "processes")]
    public async Task Writes_and_transactions_with_the_largest_values_succeed()
    {
        var report = await MeasureAsync("--only writes,memory --value-bytes 8192 --warm-up 0 --turns 1 --seconds 0.2 "
            + "--clients 16 --memory-keys 250 --memory-rest 0");
        var writes = Finding(report, "writes");
        Assert.Equal(0, writes.GetProperty("failed").GetInt64());
        Assert.True(writes.GetProperty("per_second").GetProperty("median").GetDouble() > 0);
        Assert.Equal(250, Finding(report, "memory").GetProperty("keys").GetInt64());
    }

    [ExtendedFact]
    [Trait("Category", "processes")]
    public async Task Leases_outlive_their_ttl_while_they_are_renewed_and_then_expire()
    {
        var report = await MeasureAsync("--only leases --leases 300 --lease-ttl 9 --lease-seconds 11 --connections 2");
        var leases = Finding(report, "leases");
        Assert.Equal(300, leases.GetProperty("keys").GetInt64());
        Assert.True(leases.GetProperty("renewals").GetInt64() >= 300);
        Assert.Equal(0, leases.GetProperty("unended").GetInt64());
    }

    [ExtendedFact]
    [Trait("Category", "processes")]
    public async Task A_light_load_sends_its_scheduled_writes_and_the_build_is_recorded()
    {
        const string Options = "--without etcd --only light --warm-up 0 --turns 1 --light-seconds 1 --idle-seconds 0.1";
        var build = PaxiBuild.Included.File;
        var report = await RunAsync(["--paxi", build, .. Options.Split(' ')]);
        var light = Finding(report, "light");
        Assert.Equal(20, light.GetProperty("writes").GetInt64());
        Assert.Equal(20, light.GetProperty("second_period").GetProperty("writes").GetInt64());
        Assert.True(light.GetProperty("idle_resident_mib").GetProperty("median").GetDouble() > 0);
        Assert.StartsWith(
            $"{build}, paxi ", report.GetProperty("servers").GetProperty("paxi").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 0, true)]
    [InlineData(1, 0, false)]
    [InlineData(0, 1, false)]
    public void A_light_load_reports_each_period_and_fails_with_either(int failedFirst, int failedSecond, bool isSound)
    {
        var turn = new LightPart.Turn(
            First: new(Writes: 1200, failedFirst, Latency: (2, 8, 30), new(CpuPercent: 11, 170, null)),
            Second: new(Writes: 1200, failedSecond, Latency: (1, 3, 9), new(CpuPercent: 4, 180, null)),
            Idle: new(CpuPercent: 0.5, ResidentMib: 190, null));
        var output = new StringWriter { NewLine = "\n" };

        var found = LightPart.Report("paxi", [turn], output);

        Assert.Equal(
            [
                $"paxi first 2.00 8.0 30.0 {failedFirst} 11.0",
                $"paxi second 1.00 3.0 9.0 {failedSecond} 4.0 0.50 190",
            ],
            output.ToString().TrimEnd().Split('\n').Select(WithoutRanges));
        Assert.Equal(isSound, found.IsSound);

        static string WithoutRanges(string row) => Regex.Replace(row, @"( +|\(.*?\))+", " ").Trim();
    }

    [ExtendedTheory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    [Trait("Category", "processes")]
    public async Task A_steady_load_finds_its_keys_and_reports_the_peak_memory(string algorithm)
    {
        var report = await MeasureAsync($"--only steady --set algorithm={algorithm} --K 250 --value-bytes 2048 "
            + "--warm-up 0 --turns 1 --steady-rate 100 --steady-seconds 2");
        var steady = Finding(report, "steady");
        Assert.True(steady.GetProperty("calls").GetInt64() > 0);
        Assert.Equal((0, 0), (steady.GetProperty("failed").GetInt64(), steady.GetProperty("missed").GetInt64()));
        Assert.True(steady.GetProperty("peak_mib").GetProperty("median").GetDouble() > 0);
    }

    [Fact]
    public void A_steady_load_is_compared_with_etcd_within_each_turn()
    {
        static SteadyPart.Turn Turn(double p99, double peak) => new(
            Runs.RunFolderTests.Result().Report with { Latency = new(1, 1, 1, p99, 90, 99), Missed = 4 }, peak, []);

        var found = SteadyPart.Summarize("paxi", [Turn(10, 300), Turn(40, 300)], [Turn(20, 100), Turn(20, 200)]);

        Assert.Equal(new(1.25, 0.5, 2), found.P99TimesEtcd!.Value);
        Assert.Equal(new(2.25, 1.5, 3), found.PeakTimesEtcd!.Value);
        Assert.Equal((8, 2, false), (found.Missed, found.Failed, found.IsSound));
    }

    [ProgramFact("etcd")]
    [Trait("Category", "etcd-users")]
    public async Task Both_systems_are_stopped_and_restarted_and_keep_their_keys()
    {
        var build = Path.Combine(AppContext.BaseDirectory, "paxi.dll");
        var report = await RunAsync(["--paxi", build, "--only", "restart", "--turns", "1", "--restart-keys", "250"]);
        Assert.Equal(build, report.GetProperty("sizes").GetProperty("builds").GetProperty("paxi").GetString());
        var restarts = report.GetProperty("restart").EnumerateArray().ToArray();
        Assert.Equal(["paxi", "etcd"], restarts.Select(static found => found.GetProperty("system").GetString()));
        Assert.All(restarts, static found => Assert.Equal(250, found.GetProperty("keys").GetInt64()));
    }

    [Fact]
    public void A_write_that_spans_the_signal_counts_towards_the_stop_even_if_it_fails()
    {
        static long At(int seconds) => seconds * Stopwatch.Frequency;
        var writes = new StopPart.Writes();
        writes.Record(At(0), At(1), hasSucceeded: true);
        writes.Signal(At(5));
        writes.Record(At(4), At(7), hasSucceeded: true);
        writes.Record(At(6), At(10), hasSucceeded: false);
        Assert.Equal((1000, 0), (writes.LongestBeforeMs, writes.FailedBefore));
        Assert.Equal((4000, 1), (writes.LongestMs, writes.Failed));
        Assert.False(writes.HasSuccessSince(At(6)));

        writes.Record(At(10), At(11), hasSucceeded: true);
        Assert.True(writes.HasSuccessSince(At(6)));
    }

    [Theory]
    [InlineData("--program no-such-etcd", "there is no program 'no-such-etcd' on the PATH")]
    [InlineData(
        "--only writes,reads", "--only is 'writes,reads'; expected one or more of writes,watches,leases,memory")]
    [InlineData("--clients 1,0", "--clients is '1,0'")]
    public async Task A_wrong_line_is_one_line(string words, string part)
    {
        var error = new StringWriter();
        Assert.Equal(ExitStatus.Usage, await BenchCommandLine.RunAsync(BenchCommandLine.Create(), ["versus-etcd", .. words.Split(' ')], error));
        Assert.Contains(part, Assert.Single(error.ToString().TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    /// <summary>
    /// It needs the whole machine. Replicas that wait for a core during the backlog suspect each other, and their
    /// clients then rightly repeat the reads in flight.
    /// </summary>
    [ExtendedFact]
    [Trait("Category", "processes")]
    [Trait("Category", "exclusive")]
    public async Task Ranges_succeed_and_an_outage_adds_few_bytes()
    {
        var report = await MeasureAsync("--only ranges,outage --turns 1 --warm-up 2 --after-outage 8");

        Assert.Equal(0, Finding(report, "ranges").GetProperty("failed").GetInt32());
        Assert.Equal(3, report.GetProperty("outage").GetArrayLength());
        Assert.All(report.GetProperty("outage").EnumerateArray(), static protocol =>
            Assert.InRange(protocol.GetProperty("bytes_per_payload_byte").GetDouble(), 1, 1.2));
    }

    /// <param name="seconds">The read of each second is normal (.), slow (s) or failed (f).</param>
    [Theory]
    [InlineData(".s.....", 0.0)]
    [InlineData(".ss.s..", 2.0)]
    [InlineData(".ssf...", 1.0)]
    [InlineData(".s....s", null)]
    public void Recovery_lasts_until_the_last_slow_or_failed_read(string seconds, double? expected)
    {
        var reads = seconds.Select(static (kind, at) => new OutagePart.Read(at, kind == 's' ? 1 : 0.01, kind != 'f'));

        Assert.Equal(expected, OutagePart.RecoverySeconds([.. reads], outageEnd: 2));
    }

    [Fact]
    public void A_watcher_counts_gaps_and_repetitions()
    {
        var value = ByteString.CopyFrom(BitConverter.GetBytes(Stopwatch.GetTimestamp()));
        var watcher = new WatchPart.Watcher(10, Turns.NewHistogram());
        foreach (var revision in (long[])[11, 12, 12, 15])
        {
            var change = new WatchEvent { Kv = new() { ModRevision = revision, Value = value } };
            watcher.Receive(new WatchResponse { Events = { change } });
        }

        Assert.Equal((4, 2, 1, 15), (watcher.Events, watcher.Skipped, watcher.Disordered, watcher.Revision));
    }

    private static JsonElement Finding(JsonElement report, string part) =>
        Assert.Single(report.GetProperty(part).EnumerateArray());

    private static Task<JsonElement> MeasureAsync(string options) =>
        RunAsync(["--without", "etcd", .. options.Split(' ')]);

    /// <summary>Runs the command, and checks that it succeeds and removes its data.</summary>
    private static async Task<JsonElement> RunAsync(string[] options)
    {
        using var data = new TemporaryDirectory(null);
        string[] arguments = ["versus-etcd", "--json", "--data", data.Path, .. options];
        var printed = new List<string>();
        await using var bench = ChildProcess.StartDotnet("bench", "paxi-bench.dll", arguments, printed.Add);
        await bench.Exited.WaitAsync(TimeSpan.FromMinutes(3));
        Assert.True(bench.ExitCode == ExitStatus.Good, string.Join('\n', bench.LastLines));
        Assert.Empty(Directory.GetFileSystemEntries(data.Path));
        return JsonElement.Parse(Assert.Single(printed));
    }
}
