using System.Diagnostics;
using System.Globalization;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Workloads;

namespace Paxi.Bench.Loads;

/// <summary>Runs the phases of a load: the optional preload, the warm-up and the measurement window.</summary>
internal static class LoadLoop
{
    /// <summary>The phase's name in progress reports.</summary>
    public const string WarmUpPhase = "warm-up";
    public const string LoadPhase = "load";

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(50);

    /// <param name="meter">Its window is opened after the warm-up, and closed at the end.</param>
    /// <param name="cancellation">Ends the run early, with an exception.</param>
    /// <exception cref="BenchException">The preload failed, or the last operations did not end in time.</exception>
    public static async Task RunAsync(
        IDriver driver, Workload workload, LoadPlan plan, LoadMeter meter, LoadHooks hooks, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var clients = Enumerable.Range(0, plan.Clients).Select(workload.ForClient).ToArray();
        if (workload.Settings.Preload)
        {
            await Preload.RunAsync(driver, workload, clients, hooks.OnTick, cancellation);
        }

        var load = plan.Rate > 0
            ? new OpenLoop(driver, clients, plan, meter).RunAsync(stop.Token)
            : ClosedLoop.RunAsync(driver, clients, meter, stop.Token);
        try
        {
            await WaitAsync(WarmUpPhase, load, plan.WarmUp, meter, static () => false, hooks, cancellation);
            await hooks.OnWindowBoundary();
            meter.Open();
            await WindowAsync(load, plan, meter, hooks, cancellation);
            meter.Close();
            await hooks.OnWindowBoundary();
        }
        finally
        {
            if (meter is { From: not long.MaxValue, To: long.MaxValue })
            {
                // The run was aborted while the window was open.
                meter.Close();
            }

            await stop.CancelAsync();
        }

        if (await Task.WhenAny(load, Task.Delay(plan.Drain, cancellation)) != load)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new BenchException(string.Create(CultureInfo.InvariantCulture,
                $"some operations neither completed nor timed out within {plan.Drain.TotalSeconds:0.#} s of the end of "
                + $"the load; reduce paxi.client.timeout"));
        }

        await load;
    }

    private static async Task WindowAsync(Task load, LoadPlan plan, LoadMeter meter, LoadHooks hooks, CancellationToken cancellation)
    {
        if (plan.Time == TimeSpan.Zero && plan.Operations > 0)
        {
            await CountAsync(load, plan, meter, hooks, cancellation);
            return;
        }

        bool IsEnough() => plan.Operations > 0 && meter.Operations >= plan.Operations;
        if (hooks.DuringWindow is not { } during)
        {
            await WaitAsync(LoadPhase, load, plan.Time, meter, IsEnough, hooks, cancellation);
            return;
        }

        using var closing = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var beside = Task.Run(() => during(closing.Token), CancellationToken.None);
        try
        {
            await WaitAsync(LoadPhase, load, plan.Time, meter, () => IsEnough() || beside.IsFaulted, hooks, cancellation);
        }
        finally
        {
            await closing.CancelAsync();
            await ((Task)beside).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (beside.IsFaulted)
        {
            await beside;
        }
    }

    /// <summary>Waits for the planned number of operations, for as long as some succeed.</summary>
    private static async Task CountAsync(
        Task load, LoadPlan plan, LoadMeter meter, LoadHooks hooks, CancellationToken cancellation)
    {
        var counting = hooks with { OnTick = tick => hooks.OnTick(tick with { Total = plan.Operations }) };
        for (var done = meter.Operations; done < plan.Operations; done = meter.Operations)
        {
            await WaitAsync(LoadPhase, load, plan.Drain, meter, () => meter.Operations > done, counting, cancellation);
            if (meter.Operations == done)
            {
                throw new BenchException(string.Create(CultureInfo.InvariantCulture,
                    $"no operation succeeded for {plan.Drain.TotalSeconds:0.#} s, after {done} of {plan.Operations}; "
                    + $"check that the replicas are running"));
            }
        }
    }

    /// <summary>Waits until the time has passed or the condition holds. Rethrows a failure of the load.</summary>
    private static async Task WaitAsync(
        string phase, Task load, TimeSpan time, LoadMeter meter, Func<bool> isEnough, LoadHooks hooks, CancellationToken cancellation)
    {
        var started = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(started) is var elapsed && elapsed < time && !isEnough())
        {
            hooks.OnTick(new LoadTick(phase, elapsed, time, meter.Operations));
            var left = time - elapsed;
            var tick = Task.Delay(left < Tick ? left : Tick, cancellation);
            if (await Task.WhenAny(load, tick) == load)
            {
                await load;
            }

            cancellation.ThrowIfCancellationRequested();
        }
    }
}
