using Paxi.Actors.Clients;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Writes and deletes unique names that take several times the free quota.</summary>
internal static class PassingNames
{
    /// <summary>A step takes at least a second, so that the free quota outlasts a failed sweep.</summary>
    private const int Quotas = 3, StepsPerQuota = 40;

    /// <summary>A deleted key counts at least its name and its rows. Long names need fewer writes.</summary>
    private const int NameBytes = 1000, RowBytes = 256;

    public static async Task WriteNamesAsync(Round round, PaxiClient client)
    {
        var perStep = 1 + (int)(round.Cluster.FreeQuota / StepsPerQuota / (NameBytes + RowBytes));
        for (var step = 1; step <= Quotas * StepsPerQuota; step++)
        {
            await Task.WhenAll(Enumerable.Range(step * perStep, perStep).Select(async number =>
            {
                var key = round.Key($"passing/{number}").PadRight(NameBytes, '-');
                await SendAsync(round, client, new Set(key, new byte[8]));
                await SendAsync(round, client, new Delete(key));
            }).Append(Task.Delay(TimeSpan.FromSeconds(1))));
            if (step % StepsPerQuota == 0)
            {
                round.Sandbox.Log($"{step * perStep} unique names were written and deleted");
            }
        }
    }

    /// <summary>Repeats a write after a timeout, but not after a refusal by the quota.</summary>
    public static async Task SendAsync(Round round, PaxiClient client, Command command)
    {
        var error = await round.Sandbox.PollAsync(round.Sandbox.Timeout, async () =>
            await client.SendAsync(command) is var reply && reply.FailureKind == FailureKind.StoreFull
                ? throw new ExpectationException($"Deleted names have filled the store: {reply.Error}")
                : reply.Error);
        if (error is not null)
        {
            throw new ExpectationException($"A write kept failing: {error}");
        }
    }
}
