using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Hosting;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Drivers;
using Paxi.Bench.Loads;
using Paxi.Bench.Processes;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Versus;

/// <summary>
/// Measures how reads recover from a short network outage. Clients read at a steady rate over a link of limited
/// bandwidth, which is down for a moment. The point is what the client library adds to the backlog, so Paxi is called
/// with its .NET client. No call is retried here.
/// </summary>
internal static class OutagePart
{
    private const int Clients = 4;
    private const int Keys = 50;
    private const int ValueBytes = 20_000;
    private const int ReadsPerSecond = 350;
    private const int Megabits = 100;
    private const int SecondsBefore = 5;
    private const int OutageSeconds = 3;

    /// <summary>The longest read that counts as normal.</summary>
    private const double NormalSeconds = 0.25;

    private static readonly string[] Algorithms = ["paxos", "raft", "wpaxos"];

    public static async Task<List<IFinding>> RunAsync(VersusSpec spec, TextWriter output, CancellationToken stop)
    {
        output.WriteLine($"outage: {Clients} clients (for Paxi, its .NET client) together read {ReadsPerSecond} values "
            + $"of {ValueBytes:N0} bytes per second over {Megabits} Mbit/s. The link is down for {OutageSeconds} s, "
            + $"and the load continues for {spec.AfterOutage} s. A normal read takes at most {NormalSeconds} s");
        output.WriteLine($"  {"system",-13} slowest before, s  normal after, s  failed  bytes per payload byte");
        var findings = new List<IFinding>();
        foreach (var system in spec.Systems.Where(static system => system != Contender.Etcd))
        {
            foreach (var algorithm in Algorithms)
            {
                Report(await RunPaxiAsync(spec, system, algorithm, stop));
            }
        }

        if (spec.Systems.Contains(Contender.Etcd))
        {
            Report(await Contender.WithAsync(
                spec, [Contender.Etcd], (all, alive) => RunEtcdAsync(spec, all[0], alive), stop));
        }

        return findings;

        void Report(Finding found)
        {
            findings.Add(found);
            var recovery = found.RecoverySeconds is { } seconds ? $"{seconds:0.0}" : "never";
            output.WriteLine($"  {found.System,-13} {found.SlowestSecondsBefore,17:0.000} {recovery,16} "
                + $"{found.Failed,7} {found.BytesPerPayloadByte,23:0.00}");
        }
    }

    /// <summary>The time from the end of the outage until the last slow or failed read was due.</summary>
    /// <returns>Null if that read is in the last second of the load.</returns>
    public static double? RecoverySeconds(Read[] reads, double outageEnd)
    {
        var last = reads.LastOrDefault(static read => !read.IsDone || read.Seconds > NormalSeconds).DueAt;
        return last > reads[^1].DueAt - 1 ? null : Math.Max(0, last - outageEnd);
    }

    private static async Task<Finding> RunPaxiAsync(
        VersusSpec spec, string system, string algorithm, CancellationToken stop)
    {
        using var directory = new TemporaryDirectory(spec.Data);
        await using var cluster = Contender.StartReplicas(spec, system, algorithm, directory.Path);
        using var link = new LimitedLink(
            [.. cluster.Settings.Replicas.Select(static replica => replica.Remote.Port!.Value)], Megabits);
        var options = new PaxiConnectionOptions
        {
            ConnectionString = string.Join(',', link.Ports.Select(static port => $"127.0.0.1:{port}")),
            LearnMembers = false,
        };
        await using var driver = PaxiDriver.Of(
            [.. Enumerable.Range(0, Clients).Select(_ => options.Connect(NullLoggerFactory.Instance))]);
        return await cluster.WhileAliveAsync(
            alive => MeasureAsync(spec, $"{system} {algorithm}", driver, link, alive), stop);
    }

    private static async Task<Finding> RunEtcdAsync(VersusSpec spec, Contender etcd, CancellationToken stop)
    {
        using var link = new LimitedLink([etcd.Addresses[await etcd.FindLeaderAsync(stop)].Port], Megabits);
        var leader = new Uri($"http://127.0.0.1:{link.Ports[0]}");
        await using var driver = new EtcdDriver(EtcdConnection.Many(leader, Clients));
        return await MeasureAsync(spec, etcd.Name, driver, link, stop);
    }

    private static async Task<Finding> MeasureAsync(
        VersusSpec spec, string name, IDriver driver, LimitedLink link, CancellationToken stop)
    {
        const int OutageEnd = SecondsBefore + OutageSeconds;
        const int ReadsBefore = SecondsBefore * ReadsPerSecond;
        await FillAsync(name, driver, stop);
        await Session.PaceAsync(ReadsPerSecond, spec.WarmUp, index => ReadAsync(driver, index), stop);
        var bytesBefore = 0L;
        var start = Stopwatch.GetTimestamp();
        var reads = await Session.PaceAsync(ReadsPerSecond, OutageEnd + spec.AfterOutage, async index =>
        {
            if (index == ReadsBefore)
            {
                bytesBefore = link.Bytes;
                link.Interrupt(OutageSeconds);
            }

            var dueAt = (double)index / ReadsPerSecond;
            var isDone = await ReadAsync(driver, index);
            return new Read(dueAt, Stopwatch.GetElapsedTime(start).TotalSeconds - dueAt, isDone);
        }, stop);

        // The outage may have caught the reads of the second before it.
        var slowestBefore = reads.Take(ReadsBefore - ReadsPerSecond).Max(static read => read.Seconds);
        var payload = (double)ValueBytes * Math.Max(1, reads.Skip(ReadsBefore).Count(static read => read.IsDone));
        return new Finding(name, slowestBefore, RecoverySeconds(reads, OutageEnd),
            reads.Count(static read => !read.IsDone), (link.Bytes - bytesBefore) / payload);
    }

    /// <summary>The replicas may still be starting, so a write is repeated.</summary>
    private static async Task FillAsync(string name, IDriver driver, CancellationToken stop)
    {
        var start = Stopwatch.GetTimestamp();
        for (var key = 0; key < Keys; key++)
        {
            var write = new LoadOperation($"o/{key}", Session.Value(ValueBytes));
            while (await driver.SendAsync(key, write) is { Error: { } error })
            {
                await Task.Delay(TimeSpan.FromSeconds(1), stop);
                if (Stopwatch.GetElapsedTime(start) > Session.Timeout)
                {
                    throw new BenchException($"{name} did not store the keys to read: {error}");
                }
            }
        }
    }

    private static async Task<bool> ReadAsync(IDriver driver, int index) =>
        await driver.SendAsync(index, new LoadOperation($"o/{index % Keys}", null)) is { Value.Length: ValueBytes };

    /// <param name="DueAt">In seconds from the start of the load.</param>
    /// <param name="Seconds">From that time until the call ended.</param>
    internal readonly record struct Read(double DueAt, double Seconds, bool IsDone);

    /// <param name="BytesPerPayloadByte">From the start of the outage. Only successful reads have a payload.</param>
    private sealed record Finding(
        string System, double SlowestSecondsBefore, double? RecoverySeconds, int Failed, double BytesPerPayloadByte)
        : IFinding
    {
        public bool IsSound => Failed == 0 && RecoverySeconds is not null;
    }
}
