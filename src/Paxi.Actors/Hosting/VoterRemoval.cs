using Paxi.Actors.Epochs;

namespace Paxi.Actors.Hosting;

/// <summary>Implements <see cref="PaxiExtension.RemoveVoterAsync"/>, and retries while another change runs.</summary>
internal static class VoterRemoval
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(250);

    /// <param name="maxWait">How long to wait for a running change, which may be an earlier attempt.</param>
    public static async Task<bool> RunAsync(
        ReplicaId voter, Func<ChangeMembers, Task<ChangeEnded>> ask, TimeSpan maxWait, CancellationToken cancellation)
    {
        var request = new ChangeMembers([], [voter]);
        var ended = await ask(request).ConfigureAwait(false);
        for (var waited = TimeSpan.Zero; ended.IsBusy && waited < maxWait; waited += s_interval)
        {
            await Task.Delay(s_interval, cancellation).ConfigureAwait(false);
            ended = await ask(request).ConfigureAwait(false);
        }

        return ended switch
        {
            { Outcome: ChangeOutcome.Done } => true,
            { IsRedundant: true } => false,
            { Outcome: ChangeOutcome.Refused, IsBusy: false } =>
                throw new InvalidOperationException($"the request to remove {voter} was refused: {ended.Error}"),
            _ => throw new TimeoutException($"the removal of {voter} is not confirmed: {ended.Error}"),
        };
    }
}
