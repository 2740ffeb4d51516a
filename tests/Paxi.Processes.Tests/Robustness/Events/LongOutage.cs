using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using static Paxi.Processes.Tests.Robustness.PassingNames;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// A zone is away while several times the free quota passes through the store as unique names. The quota refuses no
/// write, the sweeps interrupt no watch, and the zone returns without a command and without the deleted keys.
/// </summary>
/// <param name="id">The only replica of the zone.</param>
/// <param name="fault">The event that keeps this replica away.</param>
internal sealed class LongOutage(string id, ClusterEvent fault) : ClusterEvent($"{fault} for long"), IDisposable
{
    public override async Task PrepareAsync(Round round)
    {
        await using var client = round.Cluster[id].Connect();
        await Task.WhenAll(OldKeys(round).Select(key => SendAsync(round, client, new Set(key, new byte[8]))));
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
        await Task.WhenAll(OldKeys(round).Select(key => SendAsync(round, client, new Delete(key))));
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
        await SendAsync(round, client, new Put(marker, new byte[8]));
        if (await gaps.WaitAsync(round.Sandbox.Timeout) is > 0 and var count)
        {
            round.Verdicts.Add(new Finding("sweeps interrupt no watch", $"an unrelated watch had {count} gaps"));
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
