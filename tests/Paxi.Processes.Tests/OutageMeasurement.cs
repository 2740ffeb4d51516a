using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests;

/// <summary>
/// Virginia is away while unique names pass through the quota in California and Ohio. It runs with PAXI_MEASURE set.
/// PAXI_LIVE_KEYS and PAXI_NAMES change its size, and PAXI_CHART names a PNG file for its chart.
/// </summary>
public sealed class OutageMeasurement(ITestOutputHelper output)
{
    /// <summary>The rules of hocon/regions.hocon, and the default timeout.</summary>
    private const string Settings = """
        grid.fz = 1, read = leader, client.timeout = 10s
        placement = [
          { prefix = "california/", zones = [1], fz = 0 }
          { prefix = "ohio/", zones = [2], fz = 0 }
          { prefix = "virginia/", zones = [3], fz = 0 }
        ]
        """;

    /// <summary>A deleted name counts about 460 bytes, so the default number is ten times the free quota.</summary>
    private const int FreeBytes = 4 << 20, DefaultNames = 92_000, NamesPerSecond = 600;

    private static readonly byte[] s_value = "10.0.0.7:80"u8.ToArray();

    private static readonly Get s_localRead = new("live/1") { Mode = ReadMode.Leader };

    private readonly Stopwatch _clock = new();
    private readonly ConcurrentQueue<OutageSample> _samples = new();
    private readonly ConcurrentQueue<string> _errors = new();
    private volatile string _phase = "preload";
    private int _gaps;

    [MeasurementFact]
    public Task A_region_is_cut_off() => RunAsync(isStopped: false);

    [MeasurementFact]
    public Task A_region_is_stopped() => RunAsync(isStopped: true);

    private static Task<string[]> DelayLinksAsync(ProcessCluster cluster) => Task.WhenAll(
        from link in new[] { (A: 0, B: 1, Ms: 25), (A: 0, B: 2, Ms: 30), (A: 1, B: 2, Ms: 6) }
        from end in new[] { (From: link.A, To: link.B), (From: link.B, To: link.A) }
        select cluster.GetAsync(end.From, $"/slow?id={cluster.Id(end.To)}&ms={link.Ms}&t=0"));

    private static Task<string[]> CutAsync(ProcessCluster cluster, string seconds) => Task.WhenAll(
        from end in new[] { (From: 0, To: 2), (From: 1, To: 2), (From: 2, To: 0), (From: 2, To: 1) }
        select cluster.GetAsync(end.From, $"/drop?id={cluster.Id(end.To)}&t={seconds}"));

    /// <summary>The client knows only its own replica, so it is on that side of the cut.</summary>
    private static PaxiClient ClientOf(ProcessCluster cluster, ushort zone)
    {
        var settings = PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None);
        var address = settings.Replicas.Single(replica => replica.Id.Zone == zone).Remote;
        return new PaxiConnectionOptions
        {
            ConnectionString = $"{address.Host}:{address.Port}",
            LearnMembers = false,
        }.Connect(NullLoggerFactory.Instance);
    }

    private static async Task RepeatAsync(int pause, Func<Task> action, CancellationToken stop)
    {
        for (; !stop.IsCancellationRequested; await Task.Delay(pause, CancellationToken.None))
        {
            await action();
        }
    }

    private async Task RunAsync(bool isStopped)
    {
        await using var cluster = new ProcessCluster(3, Settings, algorithm: "wpaxos", nodes: 1)
        {
            Lifetime = TimeSpan.FromHours(1),
        };
        await cluster.StartAllAsync();
        await using PaxiClient west = ClientOf(cluster, 1), ohio = ClientOf(cluster, 2), east = ClientOf(cluster, 3);
        await using var bulk = ClientOf(cluster, 1);
        await PreloadAsync(cluster, bulk);
        await DelayLinksAsync(cluster);

        using CancellationTokenSource stop = new(), stopWaiters = new();
        (_phase, var lastEast, var names) = ("before", 0, ReclaimMeasurement.Size("PAXI_NAMES", DefaultNames));
        _clock.Start();
        var loops = Task.WhenAll(
            StartProbes(cluster, west, stop.Token), WatchAsync(ohio, stop.Token),
            RepeatAsync(100, () => isStopped && _phase != "before" ? Task.CompletedTask
                : SendAsync(east, "write in Virginia", new Set($"virginia/{++lastEast}", s_value)), stop.Token));
        await UseNamesAsync(bulk, ohio, 15 * NamesPerSecond);

        _phase = "failover";
        await Task.Delay(200);
        await (isStopped ? cluster.KillAsync(2) : CutAsync(cluster, "0"));
        var awayFrom = _clock.Elapsed.TotalSeconds;
        await UseNamesAsync(bulk, ohio, 3 * NamesPerSecond);
        _phase = "away";
        await UseNamesAsync(bulk, ohio, names / 2);
        _phase = "away, 40 callers wait";
        var waiters = Task.WhenAll(Enumerable.Range(0, 40)
            .Select(number => RepeatAsync(
                1, () => west.SendAsync(s_localRead with { Key = $"virginia/{number}" }), stopWaiters.Token)));
        await UseNamesAsync(bulk, ohio, names / 2);
        await stopWaiters.CancelAsync();

        (_phase, var awayUntil) = ("return", _clock.Elapsed.TotalSeconds);
        await Task.WhenAll(ReturnAsync(cluster, isStopped), UseNamesAsync(bulk, ohio, 15 * NamesPerSecond));
        await stop.CancelAsync();
        await Task.WhenAll(loops, waiters);
        output.WriteLine($"{_errors.Count} errors, {_gaps} gaps, epoch {await cluster.MetricAsync(0, "paxi_epoch")}");
        OutageReport.Print([.. _samples], awayFrom, awayUntil, output);
        Assert.Equal([], _errors.Distinct());
        Assert.Equal(0, _gaps);
        Assert.Equal(lastEast, await west.ScanAsync("virginia/").CountAsync());
        Assert.Equal(0, await east.ScanAsync("sessions/").CountAsync());
    }

    private async Task PreloadAsync(ProcessCluster cluster, PaxiClient client)
    {
        await Parallel.ForAsync(0, ReclaimMeasurement.Size("PAXI_LIVE_KEYS", 100_000),
            new ParallelOptions { MaxDegreeOfParallelism = 256 },
            async (name, cancellation) => await client.SetAsync($"live/{name}", s_value, cancellation));
        var quota = await cluster.MetricAsync(0, "paxi_quota_used_bytes") + FreeBytes;
        await using var command = PaxiProcess.Start(
            "quota", $"{(long)quota >> 10}k", "--config", cluster.ConfigurationFile);
        Assert.Equal(0, await command.ExitStatusAsync(TimeSpan.FromMinutes(1)));
        Record(OutageReport.Quota, quota / (1 << 20));
    }

    private Task StartProbes(ProcessCluster cluster, PaxiClient west, CancellationToken stop) => Task.WhenAll(
        RepeatAsync(10, () => SendAsync(west, OutageReport.Write, new Set("config/flag", s_value)), stop),
        RepeatAsync(10, () => SendAsync(west, OutageReport.Read, s_localRead), stop),
        RepeatAsync(100, async () =>
        {
            var start = _clock.Elapsed;
            await using var held = await west.AcquireLockAsync("cleanup", cancellationToken: CancellationToken.None);
            Record("lock", (_clock.Elapsed - start).TotalMilliseconds);
        }, stop),
        RepeatAsync(500, async () =>
        {
            Record(OutageReport.Store, await cluster.MetricAsync(0, "paxi_quota_used_bytes") / (1 << 20));
            Record("memory, MiB", await cluster.MetricAsync(0, "process_working_set_bytes") / (1 << 20));
        }, stop));

    private async Task WatchAsync(PaxiClient client, CancellationToken stop)
    {
        try
        {
            await foreach (var batch in client.WatchBatchesAsync(KeyRange.Prefix("config/"), new(), stop))
            {
                _gaps += batch.HasGap || batch.Changes.Any(static change => change.HasGap) ? 1 : 0;
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The measurement has ended.
        }
    }

    /// <summary>Creates and deletes names at a fixed rate, with a bounded number in flight.</summary>
    private Task UseNamesAsync(PaxiClient west, PaxiClient ohio, int count)
    {
        var (start, writers) = (_clock.Elapsed, new ParallelOptions { MaxDegreeOfParallelism = 256 });
        return Parallel.ForAsync(0, count, writers, async (number, cancellation) =>
        {
            var due = start + TimeSpan.FromSeconds((double)number / NamesPerSecond) - _clock.Elapsed;
            await Task.Delay(due > TimeSpan.Zero ? due : TimeSpan.Zero, cancellation);
            var name = string.Create(CultureInfo.InvariantCulture, $"sessions/{start.Ticks:D20}/{number:D19}");
            await SendAsync(number % 2 == 0 ? west : ohio, "create", new Set(name, s_value));
            await SendAsync(number % 2 == 0 ? west : ohio, "delete", new Delete(name));
        });
    }

    private async Task ReturnAsync(ProcessCluster cluster, bool isStopped)
    {
        var (start, epoch) = (_clock.Elapsed, await cluster.MetricAsync(0, "paxi_epoch"));
        if (isStopped)
        {
            cluster.Start(2);
            await cluster.UntilAnswerAsync("it runs", () => cluster.StatusAsync(2, static _ => ""));
        }

        await (isStopped ? DelayLinksAsync(cluster) : CutAsync(cluster, "0.001"));
        await cluster.UntilAnswerAsync("it is ready", async () =>
            await cluster.MetricAsync(2, "paxi_epoch") >= epoch ? await cluster.GetAsync(2, "/health") : null);
        output.WriteLine($"Virginia is ready after {(_clock.Elapsed - start).TotalSeconds:0.0} s");
    }

    private async Task SendAsync(PaxiClient client, string series, Command command)
    {
        var start = _clock.Elapsed;
        if ((await client.SendAsync(command)).Error is { } error)
        {
            _errors.Enqueue($"{_phase}, {series}: {error}");
        }

        Assert.True(_errors.Count < 1000, _errors.FirstOrDefault());

        Record(series, (_clock.Elapsed - start).TotalMilliseconds);
    }

    private void Record(string series, double value) =>
        _samples.Enqueue(new OutageSample(_phase, series, _clock.Elapsed.TotalSeconds, value));
}
