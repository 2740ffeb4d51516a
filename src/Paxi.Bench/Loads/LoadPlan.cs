namespace Paxi.Bench.Loads;

/// <summary>The clients, rate and durations with which <see cref="LoadLoop"/> runs a load.</summary>
/// <param name="Clients">The number of clients, which also limits an open loop's operations in flight.</param>
/// <param name="WarmUp">The duration of the unmeasured load before the window.</param>
/// <param name="Time">The length of the measurement window.</param>
/// <param name="Operations">The number of operations (N) after which the window closes early; 0 for no limit.</param>
/// <param name="Rate">Arrivals per second of an open loop; 0 for a closed one.</param>
/// <param name="Zones">The number of client zones. Client c is in zone c % Zones.</param>
internal sealed record LoadPlan(int Clients, TimeSpan WarmUp, TimeSpan Time, long Operations = 0, double Rate = 0, int Zones = 1)
{
    /// <summary>How long to wait for the last replies. It must be longer than the driver's own timeout.</summary>
    public TimeSpan Drain { get; init; } = TimeSpan.FromSeconds(30);
}

/// <summary>A progress report of a load.</summary>
/// <param name="Phase">The short name of the current phase.</param>
/// <param name="Elapsed">The time since the phase began.</param>
/// <param name="Length">The duration of the phase; null if unknown.</param>
/// <param name="Operations">The operations completed in the window so far.</param>
internal readonly record struct LoadTick(string Phase, TimeSpan Elapsed, TimeSpan? Length, long Operations)
{
    /// <summary>The number of operations in a phase that ends after a count instead of a duration.</summary>
    internal long? Total { get; init; }
}

/// <summary>The callbacks of a running load.</summary>
internal sealed record LoadHooks
{
    /// <summary>Called when the window opens and when it closes.</summary>
    public Func<Task> OnWindowBoundary { get; init; } = static () => Task.CompletedTask;

    /// <summary>Called several times per second with the progress.</summary>
    public Action<LoadTick> OnTick { get; init; } = static _ => { };

    /// <summary>An optional task that runs until the window closes and cancels it. Its failure ends the load.</summary>
    public Func<CancellationToken, Task>? DuringWindow { get; init; }
}
