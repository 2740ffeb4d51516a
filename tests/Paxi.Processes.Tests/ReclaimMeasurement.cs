using System.Diagnostics;
using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests;

/// <summary>
/// Writes and deletes unique names in <c>wpaxos</c>, with one replica in each zone. It runs with PAXI_MEASURE set.
/// PAXI_NAMES, PAXI_QUOTA_MIB, PAXI_ZONES and PAXI_LIVE_KEYS change its size.
/// </summary>
public sealed class ReclaimMeasurement(ITestOutputHelper output)
{
    private const int Writers = 256;
    private const int Reports = 10;

    private readonly Lock _gate = new();
    private readonly int[] _outcomes = new int[3];
    private TimeSpan _slowest;
    private string? _error;

    [MeasurementFact]
    public async Task Unique_names_pass_through_the_quota()
    {
        var (names, zones) = (Size("PAXI_NAMES", 2_000_000), Size("PAXI_ZONES", 3));
        var settings = $"store.quota = {Size("PAXI_QUOTA_MIB", 64)}m\ngrid.fz = {(zones - 1) / 2}";
        await using var cluster = new ProcessCluster(zones, settings, algorithm: "wpaxos", nodes: 1)
        {
            Lifetime = TimeSpan.FromHours(2),
        };
        await cluster.StartAllAsync();
        await using var client =
            PaxiClient.Connect(PaxiSettings.Load(cluster.ConfigurationFile, SettingsOverrides.None));
        var (value, writers) = ("10.0.0.7:80"u8.ToArray(), new ParallelOptions { MaxDegreeOfParallelism = Writers });
        await Parallel.ForAsync(
            0, Size("PAXI_LIVE_KEYS", 0), writers, (name, _) => SendAsync(client, new Set($"live/{name}", value)));

        var clock = Stopwatch.StartNew();
        for (var done = names / Reports; done <= names; done += names / Reports)
        {
            _slowest = TimeSpan.Zero;
            await Parallel.ForAsync(done - (names / Reports), done, writers, async (name, _) =>
            {
                await SendAsync(client, new Set($"services/web/{name:D36}", value));
                await SendAsync(client, new Delete($"services/web/{name:D36}"));
            });
            output.WriteLine(
                $"{done} names in {clock.Elapsed.TotalSeconds:0} s: {_outcomes[(int)Outcome.Failed]} refused, "
                + $"{_outcomes[(int)Outcome.Unknown]} unknown, slowest write {_slowest.TotalMilliseconds:0} ms; "
                + $"1.1 is in epoch {await cluster.MetricAsync(0, "paxi_epoch")} and uses "
                + $"{await MebibytesAsync("paxi_quota_used_bytes"):0} MiB of the quota, "
                + $"{await MebibytesAsync("process_working_set_bytes"):0} MiB of memory, "
                + $"{await MebibytesAsync("paxi_journal_disk_bytes"):0} MiB of disk");
        }

        Assert.Null(_error);

        async Task<double> MebibytesAsync(string metric) => await cluster.MetricAsync(0, metric) / (1 << 20);
    }

    internal static int Size(string variable, int standard) =>
        Environment.GetEnvironmentVariable(variable) is { } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : standard;

    private async ValueTask SendAsync(PaxiClient client, Command command)
    {
        var start = Stopwatch.GetTimestamp();
        var reply = await client.SendAsync(command);
        lock (_gate)
        {
            _outcomes[(int)reply.Outcome]++;
            _slowest = TimeSpan.FromTicks(Math.Max(_slowest.Ticks, Stopwatch.GetElapsedTime(start).Ticks));
            _error ??= reply.Error;
        }
    }
}
