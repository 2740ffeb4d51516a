using Paxi.Actors.Epochs;

namespace Paxi.Actors.Administration;

/// <summary>How a <see cref="BootstrapCall"/> has ended.</summary>
/// <param name="Last">The last answer. Unless it is final, the call has timed out.</param>
/// <param name="HasProposed">Whether a replica has answered that it proposes the first epoch.</param>
/// <param name="LacksAnswer">Whether a request got no answer, as from a replica that is loading its data.</param>
internal sealed record BootstrapOutcome(BootstrapAnswer Last, bool HasProposed, bool LacksAnswer)
{
    public bool Exists => Last.State == BootstrapState.Exists;

    public bool IsCreated => Exists && HasProposed && !Last.IsOutside;

    /// <summary>Whether a replica has answered <see cref="BootstrapState.Pending"/>.</summary>
    public bool WasPending { get; init; }

    public bool MayExist => HasProposed || LacksAnswer || WasPending;

    /// <summary>The message for a timeout or a refusal.</summary>
    public string Problem => MayExist
        ? $"it is unknown whether the cluster was created: {Last.Text}. It is safe to try again"
        : $"no cluster was created: {Last.Text}";
}

/// <summary>Repeats a <see cref="BootstrapRequest"/> until the cluster exists, or a replica refuses.</summary>
internal static class BootstrapCall
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    /// <param name="ask">Has its own timeout, which it reports as <see cref="BootstrapState.Unanswered"/>.</param>
    /// <param name="timeout">No request is sent after this time.</param>
    public static async Task<BootstrapOutcome> RunAsync(
        Func<Task<BootstrapAnswer>> ask, TimeSpan timeout, CancellationToken cancellation)
    {
        using var deadline = new CancellationTokenSource(timeout);
        var (hasProposed, lacksAnswer, wasPending) = (false, false, false);
        while (true)
        {
            var answer = await ask().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            hasProposed |= answer.State == BootstrapState.Proposed;
            lacksAnswer |= answer.State == BootstrapState.Unanswered;
            wasPending |= answer.State == BootstrapState.Pending;
            var isFinal = answer.State is BootstrapState.Exists or BootstrapState.Unconfirmed or BootstrapState.Refused
                or BootstrapState.Described;
            if (isFinal || deadline.IsCancellationRequested)
            {
                return new BootstrapOutcome(answer, hasProposed, lacksAnswer) { WasPending = wasPending };
            }

            await Task.Delay(s_pause, cancellation).ConfigureAwait(false);
        }
    }
}
