using Paxi.Actors.Epochs;

namespace Paxi.Actors.Administration;

/// <summary>How a <see cref="BootstrapCall"/> has ended.</summary>
/// <param name="Last">The last answer. Unless the cluster exists, the call has timed out.</param>
/// <param name="HasProposed">Whether a request may have had an effect.</param>
internal sealed record BootstrapOutcome(BootstrapAnswer Last, bool HasProposed)
{
    public bool Exists => Last.State == BootstrapState.Exists;

    public bool IsCreated => Exists && HasProposed && !Last.IsOutside;

    /// <summary>The message for a timeout.</summary>
    public string Problem => HasProposed
        ? $"it is unknown whether the cluster was created: {Last.Text}. It is safe to try again"
        : $"no cluster was created: {Last.Text}";
}

/// <summary>Repeats a <see cref="BootstrapRequest"/> until the cluster exists.</summary>
internal static class BootstrapCall
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    /// <param name="ask">Has its own timeout. It reports a request that got no answer as proposed.</param>
    /// <param name="timeout">No request is sent after this time.</param>
    public static async Task<BootstrapOutcome> RunAsync(
        Func<Task<BootstrapAnswer>> ask, TimeSpan timeout, CancellationToken cancellation)
    {
        using var deadline = new CancellationTokenSource(timeout);
        var hasProposed = false;
        while (true)
        {
            var answer = await ask().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            hasProposed |= answer.State == BootstrapState.Proposed;
            if (answer.State == BootstrapState.Exists || deadline.IsCancellationRequested)
            {
                return new BootstrapOutcome(answer, hasProposed);
            }

            await Task.Delay(s_pause, cancellation).ConfigureAwait(false);
        }
    }
}
