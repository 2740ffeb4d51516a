using System.Diagnostics;
using Paxi.Bench.Measurement;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Loads;

/// <summary>
/// A closed loop: each client sends its next operation when the previous one is answered. The load pauses while the
/// system stalls, so the latencies understate stalls (coordinated omission). <see cref="OpenLoop"/> avoids that.
/// </summary>
internal static class ClosedLoop
{
    /// <summary>Keeps clients from spinning on a system that refuses requests immediately.</summary>
    private static readonly TimeSpan PauseAfterError = TimeSpan.FromMilliseconds(10);

    /// <summary>Runs until it is stopped and all outstanding operations have ended.</summary>
    public static Task RunAsync(IDriver driver, ClientWorkload[] clients, LoadMeter meter, CancellationToken stop)
    {
        var started = Stopwatch.GetTimestamp();
        return Task.WhenAll(clients.Select((workload, client) =>
            Task.Run(() => ClientAsync(driver, workload, client, meter, started, stop), CancellationToken.None)));
    }

    private static async Task ClientAsync(
        IDriver driver, ClientWorkload workload, int client, LoadMeter meter, long started, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var start = Stopwatch.GetTimestamp();
            var operation = workload.Next(Stopwatch.GetElapsedTime(started, start));
            var result = await driver.SendAsync(client, operation).ConfigureAwait(false);
            meter.Record(client, start, Stopwatch.GetTimestamp(), result);
            if (result.Outcome == LoadOutcome.Failed)
            {
                await Task.Delay(PauseAfterError, CancellationToken.None);
            }
        }
    }
}
