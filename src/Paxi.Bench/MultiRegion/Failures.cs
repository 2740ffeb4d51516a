using System.Diagnostics;
using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Bench.Processes;

namespace Paxi.Bench.MultiRegion;

/// <summary>The errors that the clients of both products report.</summary>
internal static class Failures
{
    private static readonly TimeSpan s_startTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan s_retryInterval = TimeSpan.FromMilliseconds(200);

    public static bool IsOne(Exception fault) =>
        fault is RpcException or PaxiException or TimeoutException or BenchException;

    /// <summary>Repeats a call to a cluster that may still be starting.</summary>
    /// <exception cref="BenchException">It still fails after two minutes.</exception>
    public static async Task<T> RetryAsync<T>(string what, Func<Task<T>> call, CancellationToken cancellation)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                return await call();
            }
            catch (Exception fault) when (IsOne(fault))
            {
                if (clock.Elapsed > s_startTimeout)
                {
                    throw new BenchException(
                        $"{what} still fails after {s_startTimeout.TotalSeconds} s: {fault.Message}", fault);
                }
            }

            await Task.Delay(s_retryInterval, cancellation);
        }
    }
}
