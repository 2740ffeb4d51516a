using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// A zone is away while several times the free quota passes through the store as unique names. The quota refuses no
/// write, the sweeps interrupt no watch, and the zone returns without a command and without the deleted keys.
/// </summary>
/// <param name="id">The only replica of the zone.</param>
/// <param name="fault">The event that keeps this replica away.</param>
internal sealed class LongOutage(string id, ClusterEvent fault) : ClusterEvent($"{fault} for long"), IDisposable
{
    /// <summary>A step takes at least a second, so that the free quota outlasts a failed sweep.</summary>
    private const int Quotas = 3, StepsPerQuota = 40;

    /// <summary>A deleted key counts at least its name and its rows. Long names need fewer writes.</summary>
    private const int NameBytes = 1000, RowBytes = 256;

    public override async Task PrepareAsync(Round round)
    {
        await using var client = round.Cluster[id].Connect();
        await Task.WhenAll(OldKeys(round).Select(key => WriteAsync(round, client, new Set(key, new byte[8]))));
    }

    public override Task BeginAsync(Round round) => fault.BeginAsync(round);

    public override Task ContinueAsync(Round round) =>
        round.Cluster[id].State == NodeState.Intact ? CheckReturnAsync(round) : WriteAndWatchAsync(round);

    public override Task EndAsync(Round round) => fault.EndAsync(round);

    public void Dispose() => (fault as IDisposable)?.Dispose();

    /// <summary>Keys that the zone writes before the outage, and that the others delete during it.</summary>
    private static IEnumerable<string> OldKeys(Round round) =>
        Enumerable.Range(0, 20).Select(number => round.Key($"old/{number}"));

    private static async Task WriteAndWatchAsync(Round round)
    {
        // A watch that moved to another replica would rightly report a gap.
        await using var client = round.Cluster.Intact[0].Connect();
        await Task.WhenAll(OldKeys(round).Select(key => WriteAsync(round, client, new Delete(key))));
        var (marker, hasBegun) = (round.Key("unrelated/end"), false);
        var gaps = client.WatchBatchesAsync(KeyRange.Prefix(round.Key("unrelated/")), new(), CancellationToken.None)
            .TakeWhile(batch =>
            {
                Volatile.Write(ref hasBegun, true);
                return batch.Changes.Count == 0;
            })
            .CountAsync(batch => batch.HasGap).AsTask();
        await round.Sandbox.UntilAsync("a watch begins", () => Task.FromResult(Volatile.Read(ref hasBegun)));
        await WriteNamesAsync(round, client);
        await WriteAsync(round, client, new Put(marker, new byte[8]));
        if (await gaps.WaitAsync(round.Sandbox.Timeout) is > 0 and var count)
        {
            round.Verdicts.Add(new Finding("sweeps interrupt no watch", $"an unrelated watch had {count} gaps"));
        }
    }

    private static async Task WriteNamesAsync(Round round, PaxiClient client)
    {
        var perStep = 1 + (int)(round.Cluster.FreeQuota / StepsPerQuota / (NameBytes + RowBytes));
        for (var step = 1; step <= Quotas * StepsPerQuota; step++)
        {
            await Task.WhenAll(Enumerable.Range(step * perStep, perStep).Select(async number =>
            {
                var key = round.Key($"passing/{number}").PadRight(NameBytes, '-');
                await WriteAsync(round, client, new Set(key, new byte[8]));
                await WriteAsync(round, client, new Delete(key));
            }).Append(Task.Delay(TimeSpan.FromSeconds(1))));
            if (step % StepsPerQuota == 0)
            {
                round.Sandbox.Log($"{step * perStep} unique names were written and deleted");
            }
        }
    }

    /// <summary>Repeats a write after a timeout, but not after a refusal by the quota.</summary>
    private static async Task WriteAsync(Round round, PaxiClient client, Command command)
    {
        var error = await round.Sandbox.PollAsync(round.Sandbox.Timeout, async () =>
            await client.SendAsync(command) is var reply && reply.FailureKind == FailureKind.StoreFull
                ? throw new ExpectationException($"A write was refused during a long outage: {reply.Error}")
                : reply.Error);
        if (error is not null)
        {
            throw new ExpectationException($"A write kept failing during a long outage: {error}");
        }
    }

    private async Task CheckReturnAsync(Round round)
    {
        await round.Cluster[id].UntilHealthyAsync();
        await using var client = round.Cluster[id].Connect();
        await Task.WhenAll(OldKeys(round).Select(key => round.Sandbox.RetryAsync($"{id} reads {key}", async () =>
        {
            if (await client.GetAsync(key) is not null)
            {
                round.Verdicts.Add(new Finding("deleted keys stay deleted", $"{id} has {key} again"));
            }
        })));
    }
}
