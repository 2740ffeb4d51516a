using System.Collections.Concurrent;
using System.Text.Json;
using Paxi.Bench.Cli;
using Paxi.Bench.Measurement;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Processes;
using Paxi.Node.Cli;
using Paxi.Node.Configuration;
using Paxi.Tests;
using Xunit;

namespace Paxi.Bench.Tests.MultiRegion;

[Trait("Category", "medium")]
public sealed class RegionsCommandTests
{
    private static readonly RegionSpec s_spec = new()
    {
        Regions = Regions.Parse("C,O,V"),
        Systems = RegionSystem.All,
        Localities = [95],
        Leader = 2,
        Clients = 2,
        Rate = 5000,
        Keys = 4,
    };

    [Theory]
    [InlineData("--regions C,X", "there is no region 'X'")]
    [InlineData("--systems etcd,raft", "expected one or more of etcd,wpaxos-leases,wpaxos-local,paxos,")]
    [InlineData("--localities 0.95", "integers from 0 to 100")]
    [InlineData("--leader T", "expected one of California, Ohio, Virginia")]
    public async Task A_wrong_option_is_reported_in_one_line(string words, string part)
    {
        var error = new StringWriter();

        string[] arguments = ["regions", .. words.Split(' ')];
        var status = await BenchCommandLine.RunAsync(BenchCommandLine.Create(), arguments, error);

        Assert.Equal(ExitStatus.Usage, status);
        Assert.Contains(part, Assert.Single(error.ToString().TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public void The_default_leader_is_in_the_most_central_region() =>
        Assert.Equal("Ohio", s_spec.NameOf(RegionSpec.Center(s_spec.Regions)));

    [Fact]
    public void The_method_names_added_settings() => Assert.Contains(
        RegionReport.Method(s_spec with { Settings = "paxi.thrifty = true" }, null),
        static line => line.Contains("paxi.thrifty = true", StringComparison.Ordinal));

    [Fact]
    public void The_report_compares_the_regions_without_the_leader_of_etcd_and_says_what_is_given_up()
    {
        static RegionResult Writes(RegionSystem system, string? leader, params double[] medians) =>
            new(system.Name, 95, leader, HasLocks: false, FirstError: null,
            [
                .. medians.Zip(s_spec.Regions.Names, static (median, region) =>
                    new RegionLatency(region, RegionOperation.Write, 1, 0, median, median, median)),
            ]);
        RegionResult[] results =
            [Writes(RegionSystem.Etcd, "Ohio", 60, 11, 22), Writes(RegionSystem.Fz0, null, 2, 2, 4)];
        var output = new StringWriter();

        new RegionReport(s_spec, "3.4", results).Print(output);

        Assert.Equal(
            [("California", 30.0), ("Virginia", 5.5)],
            RegionSpeedup.Of(results).Select(one => (one.Region, one.Ratio)));
        Assert.Matches(@"write +Virginia +5\.5\s", output.ToString());
        Assert.Matches("lock +Ohio +not offered", output.ToString());
        Assert.Contains(RegionReport.Tradeoff, output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Repeated_runs_give_the_median_and_keep_every_failure()
    {
        static RegionResult Run(double? time, string? error = null) => new("etcd", 95, "Ohio", HasLocks: true, error,
            [new("Ohio", RegionOperation.Read, time is null ? 0 : 1, error is null ? 0 : 1, time, time + 1, time + 2)]);

        var result = Assert.Single(RegionResult.Combine([Run(90), Run(null, "timed out"), Run(10), Run(20)]));

        Assert.Equal("timed out", result.FirstError);
        Assert.Equal([new RegionLatency("Ohio", RegionOperation.Read, 3, 1, 20, 21, 22)], result.Latencies);
    }

    [Fact]
    public void The_report_names_the_build_and_warns_only_about_the_system_that_saturated_the_cpu()
    {
        static RegionResult Run(string system, double busy) =>
            new(system, 95, null, HasLocks: true, null, []) { Cpu = new CpuUse(busy, 0) };
        var spec = s_spec with { Build = new PaxiBuild("paxi", "another build") };
        var report = new RegionReport(spec, "3.5", [Run("etcd", 0.3), Run("paxos", 0.5), Run("paxos", 0.99)]);
        var output = new StringWriter();

        report.Print(output);

        var json = JsonElement.Parse(report.ToJson());
        var warning = Assert.Single(json.GetProperty("warnings").EnumerateArray()).GetString();
        Assert.Matches("^paxos at 95 % locality: the CPU was saturated in 1 of 2 runs", warning);
        Assert.Contains($"Warning: {warning}", output.ToString(), StringComparison.Ordinal);
        Assert.Equal("another build", json.GetProperty("server").GetString());
    }

    [Theory]
    [InlineData(100, "1")]
    [InlineData(0, "2 3")]
    [Trait("Category", "processes")]
    public async Task The_locality_selects_the_keys_and_a_lost_key_is_a_failure(int locality, string homes)
    {
        ForgetfulClient[] clients = [new(), new(), new()];
        var load = new RegionLoad(
            s_spec, RegionSystem.Etcd, [.. clients.Select(one => new IRegionClient[] { one, one })], "p", locality);

        await load.RunAsync(TimeSpan.Zero, TimeSpan.FromSeconds(1), CancellationToken.None);

        Assert.Subset(homes.Split(' ').ToHashSet(), clients[0].Reads.Select(key => key.Split('/')[2]).ToHashSet());
        var result = load.Result(leader: null);
        Assert.Equal(clients[0].Reads.Count, result.Find("California", RegionOperation.Read)!.Failed);
        Assert.All(s_spec.Zones, home => Assert.Equal(
            clients[0].Reads.Count(key => key.Split('/')[2] == $"{home}"),
            result.Find("California", RegionOperation.Read, s_spec.NameOf(home))!.Failed));
        Assert.False(result.IsSound);
    }

    [Fact]
    public async Task Each_absent_key_is_read_once_and_is_reported_apart_from_the_load()
    {
        var client = new ForgetfulClient();
        var load = new RegionLoad(s_spec, RegionSystem.Etcd, [[client], [client], [client]], "p", 95);

        await load.MeasureNewKeysAsync(CancellationToken.None);

        var result = load.Result(leader: null);
        Assert.Equal(3 * s_spec.Keys, client.Reads.Distinct().Count());
        Assert.Equal(Enumerable.Repeat<long>(s_spec.Keys, 6), result.NewKeys.Select(row => row.Done));
        Assert.All(result.Latencies.Concat(result.ByHome), row => Assert.Equal(0, row.Done));
    }

    [Fact]
    public async Task A_realistic_workload_loads_through_one_region_and_does_not_wait_for_answers()
    {
        var spec = s_spec with { Realistic = new RealisticWorkload(Keys: 100, Periods: 2), Rate = 100_000 };
        async Task<(RegionResult Result, RecordingClient[] Clients)> RunAsync(int? answerAfter)
        {
            RecordingClient[] clients = [new(), new(), new()];
            var load = new RegionLoad(
                spec, RegionSystem.Etcd, [.. clients.Select(one => new IRegionClient[] { one, one })], "p", 95);
            await load.CreateKeysAsync(CancellationToken.None);
            Assert.Equal([0, 100, 0], clients.Select(client => client.Writes.Distinct().Count()));
            clients[0].AnswerAfter = answerAfter;
            await load.RunAsync(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(5), CancellationToken.None);
            return (load.Result(leader: null), clients);
        }

        var (result, clients) = await RunAsync(answerAfter: null);
        var (_, stalled) = await RunAsync(clients[0].Reads.Count).WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(clients[0].Reads.Order(), stalled[0].Reads.Order());
        Assert.Subset(clients[1].Writes.ToHashSet(), clients[0].Reads.ToHashSet());
        Assert.Equal("p/key/1/0", clients[0].Reads.CountBy(key => key).MaxBy(same => same.Value).Key);
        Assert.InRange(clients[0].Writes.Count(key => key.StartsWith("p/new/", StringComparison.Ordinal)), 5, 40);
        var reads = result.Periods!.Select(period => period.Latencies[0].Done).ToList();
        Assert.Equal(clients[0].Reads.Count, reads.Sum());
        Assert.Equal(result.Find("California", RegionOperation.Read)!.Done, reads[1]);
        var output = new StringWriter();
        new RegionReport(spec, "3.5", [result, result]).Print(output);
        Assert.Matches(@"read +California +etcd( +\S+ / \S+ / \S+){2}\s", output.ToString());
    }

    [Fact]
    public void The_latency_of_foreign_keys_gives_each_other_region_the_same_weight()
    {
        static RegionResult Run(params double?[] medians) => new("etcd", 95, null, HasLocks: true, null, [])
        {
            ByHome =
            [
                .. medians.Zip(s_spec.Regions.Names, static (time, home) =>
                    new RegionLatency("Ohio", RegionOperation.Read, 1, 0, time, time, time) { Home = home }),
            ],
        };

        var result = Assert.Single(RegionResult.Combine([Run(50, 1, 12), Run(90, 1, 12), Run(49, 1, null)]));

        Assert.Equal(31, result.ForeignMs("Ohio", RegionOperation.Read));
        Assert.Null(Run(49, 1, null).ForeignMs("Ohio", RegionOperation.Read));
    }

    [Fact]
    public async Task Each_order_writes_a_new_key_and_the_shared_one()
    {
        RecordingClient[] clients = [new(), new(), new()];
        var spec = s_spec with { OrderRate = 1000 };
        var load = new RegionLoad(spec, RegionSystem.Etcd, [.. clients.Select(one => new[] { one })], "p", 95);

        await load.MeasureOrdersAsync(TimeSpan.FromMilliseconds(20), CancellationToken.None);

        var orders = clients.SelectMany(static client => client.Writes).ToList();
        Assert.NotEmpty(orders);
        Assert.Distinct(orders);
        Assert.All(orders, static keys => Assert.Matches(@"^p/order/\d/\d+ p/stock$", keys));
        Assert.Equal(
            clients.Select(static client => (long)client.Writes.Count),
            load.Result(leader: null).Orders.Select(static row => row.Done));
    }

    [Fact]
    public async Task Contention_counts_only_the_transactions_that_write()
    {
        var spec = s_spec with { Settle = TimeSpan.Zero, Length = TimeSpan.FromMilliseconds(20) };

        var result = await new ContentionLoad(spec, [new LosingContender()], "p").RunAsync(3, CancellationToken.None);

        Assert.Equal(new ContentionResult(Clients: 3, Swaps: 0, GuardedWrites: 0, Failed: 0), result);
    }

    [Fact]
    public void The_traffic_is_the_difference_of_two_complete_counts()
    {
        static ReplicaCount[] Count(long passed, long sent) =>
        [
            new(default, new Dictionary<string, long> { ["gateway.forwarded"] = passed, ["links.envelopes"] = sent }),
        ];
        var time = TimeSpan.FromSeconds(2);

        Assert.Equal(new RegionTraffic(0.05, 400), RegionTraffic.Between(Count(1, 100), Count(6, 900), 100, time));
        Assert.Null(RegionTraffic.Between(Count(1, 100), null, 100, time));
    }

    [LinuxFact]
    [Trait("Category", "processes")]
    public async Task Paxos_pays_for_the_way_to_its_leader_and_for_a_quorum()
    {
        using var data = new TemporaryDirectory(null);
        using var folder = new TemporaryDirectory(null);
        const string Options =
            "--systems paxos --regions O,V --leader V --localities 95 --warm-up 0 --settle 0 --seconds 3 --K 10";
        string[] arguments = ["regions", "--json", "--data", data.Path, "--out", folder.Path, .. Options.Split(' ')];
        var printed = new List<string>();

        await using var bench = ChildProcess.StartDotnet("bench", "paxi-bench.dll", arguments, printed.Add);
        await bench.Exited.WaitAsync(TimeSpan.FromMinutes(3));

        Assert.True(bench.ExitCode == ExitStatus.Good, string.Join('\n', bench.LastLines));
        var result = Assert.Single(JsonElement.Parse(Assert.Single(printed)).GetProperty("results").EnumerateArray());
        var rows = result.GetProperty("latencies").EnumerateArray().ToList();
        Assert.Equal(8, rows.Count);
        Assert.All(rows, row =>
        {
            var trips = row.GetProperty("region").GetString() == result.GetProperty("leader").GetString() ? 1 : 2;
            Assert.InRange(row.GetProperty("median_ms").GetDouble(), 11 * trips, double.MaxValue);
        });
        Assert.True(File.Exists(Path.Combine(folder.Path, "charts", "write-lock-95.png")));
        Assert.True(File.Exists(Path.Combine(folder.Path, "charts", "overview-95.png")));
        Assert.Empty(Directory.GetFileSystemEntries(data.Path));
    }

    private sealed class LosingContender : IContender
    {
        public Task<long> ReadRevisionAsync(string key, CancellationToken cancellation) => Task.FromResult(1L);

        public Task<long[]?> SwapAsync(string[] keys, long[] revisions, byte[] value, CancellationToken cancellation) =>
            Task.FromResult<long[]?>(revisions);

        public Task<bool> WriteGuardedAsync(string guard, long revision, string key, byte[] value, CancellationToken cancellation) =>
            Task.FromResult(false);
    }

    private sealed class RecordingClient : IRegionClient
    {
        private readonly TaskCompletionSource<bool> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ConcurrentQueue<string> Reads { get; } = new();

        public ConcurrentQueue<string> Writes { get; } = new();

        /// <summary>No read is answered until this many have begun.</summary>
        public int? AnswerAfter { get; set; }

        public Task WriteAsync(string key, byte[] value, CancellationToken cancellation)
        {
            Writes.Enqueue(key);
            return Task.CompletedTask;
        }

        public Task WriteAllAsync(string[] keys, byte[] value, CancellationToken cancellation) =>
            WriteAsync(string.Join(' ', keys), value, cancellation);

        public Task<bool> ReadAsync(string key, CancellationToken cancellation)
        {
            Reads.Enqueue(key);
            if (Reads.Count >= (AnswerAfter ?? 0))
            {
                _answer.TrySetResult(true);
            }

            return _answer.Task;
        }

        public Task<Func<Task>> LockAsync(string name, CancellationToken cancellation) =>
            throw new NotSupportedException();
    }

    private sealed class ForgetfulClient : IRegionClient
    {
        public ConcurrentQueue<string> Reads { get; } = new();

        public Task WriteAsync(string key, byte[] value, CancellationToken cancellation) => Task.CompletedTask;

        public Task WriteAllAsync(string[] keys, byte[] value, CancellationToken cancellation) => Task.CompletedTask;

        public Task<bool> ReadAsync(string key, CancellationToken cancellation)
        {
            Reads.Enqueue(key);
            return Task.FromResult(false);
        }

        public Task<Func<Task>> LockAsync(string name, CancellationToken cancellation) =>
            Task.FromResult<Func<Task>>(static () => Task.CompletedTask);
    }
}
