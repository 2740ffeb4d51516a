using System.Diagnostics;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Loads;

/// <summary>Writes every key once before the measurement. The keys are divided among the clients.</summary>
internal static class Preload
{
    /// <summary>The run fails if a key is still unwritten after this many attempts.</summary>
    private const int MaxAttempts = 20;

    private const int KeysPerTick = 100;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <exception cref="BenchException">A key could not be written.</exception>
    public static async Task RunAsync(
        IDriver driver, Workload workload, ClientWorkload[] clients, Action<LoadTick> onTick,
        CancellationToken cancellation)
    {
        var (started, keys) = (Stopwatch.GetTimestamp(), workload.Settings.K);
        void Tick(int done) =>
            onTick(new LoadTick("writing the keys", Stopwatch.GetElapsedTime(started), null, done) { Total = keys });

        var written = 0;
        Tick(written);
        await Task.WhenAll(clients.Select((_, client) => Task.Run(async () =>
        {
            foreach (var key in workload.PreloadedBy(client, clients.Length))
            {
                await WriteAsync(driver, clients[client], client, key, cancellation);
                var all = Interlocked.Increment(ref written);
                if (all % KeysPerTick == 0)
                {
                    Tick(all);
                }
            }
        }, cancellation)));
    }

    private static async Task WriteAsync(IDriver driver, ClientWorkload workload, int client, int key, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            cancellation.ThrowIfCancellationRequested();
            // Each attempt writes a new value, because the previous attempt may have taken effect.
            var result = await driver.SendAsync(client, workload.Write(key)).AsTask().WaitAsync(cancellation);
            if (result.Outcome == LoadOutcome.Done)
            {
                return;
            }

            if (attempt == MaxAttempts)
            {
                throw new BenchException($"key {key} could not be written before the run: {result.Error}");
            }

            await Task.Delay(Pause, cancellation);
        }
    }
}
