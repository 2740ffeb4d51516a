using System.Diagnostics;
using Paxi.Bench.Measurement;
using Paxi.Bench.Versus;

namespace Paxi.Bench.MultiRegion;

/// <summary>The operations of a client that competes with others. They fail like those of a region's client.</summary>
internal interface IContender
{
    /// <summary>The revision of the key's last write; 0 if it is absent.</summary>
    Task<long> ReadRevisionAsync(string key, CancellationToken cancellation);

    /// <summary>Writes all keys in one transaction if they have these revisions, and otherwise reads them.</summary>
    /// <returns>Null if it has written, and otherwise their revisions.</returns>
    Task<long[]?> SwapAsync(string[] keys, long[] revisions, byte[] value, CancellationToken cancellation);

    /// <summary>Writes the key in a transaction that compares the guard, as a write under a lock does.</summary>
    /// <returns>Whether the guard still had that revision.</returns>
    Task<bool> WriteGuardedAsync(string guard, long revision, string key, byte[] value, CancellationToken cancellation);
}

/// <summary>The transactions a second that have changed a value, with this many clients in all regions.</summary>
/// <param name="Failed">The operations that ended with an error. A comparison that does not hold is no error.</param>
internal sealed record ContentionResult(int Clients, double Swaps, double GuardedWrites, long Failed)
{
    /// <summary>Takes the median of each rate in several runs.</summary>
    public static List<ContentionResult> Combine(IEnumerable<ContentionResult> runs) =>
    [
        .. runs.GroupBy(static run => run.Clients).Select(static same => new ContentionResult(
            same.Key, Spread.Of([.. same.Select(static run => run.Swaps)]).Median,
            Spread.Of([.. same.Select(static run => run.GuardedWrites)]).Median, same.Sum(static run => run.Failed))),
    ];
}

/// <summary>Closed loops of transactions on shared keys. Their clients are spread evenly over the regions.</summary>
/// <param name="regions">A client of each region.</param>
/// <param name="prefix">The prefix of all keys.</param>
internal sealed class ContentionLoad(RegionSpec spec, IReadOnlyList<IContender> regions, string prefix)
{
    private readonly byte[] _value = Session.Value(spec.ValueBytes);
    private long _failed;

    public async Task<ContentionResult> RunAsync(int clients, CancellationToken cancellation)
    {
        var (guard, failedBefore) = ($"{prefix}/{clients}/guard", _failed);
        string[] pair = [$"{prefix}/{clients}/a", $"{prefix}/{clients}/b"];
        var swaps = await MeasureAsync(clients, (client, _) => SwapLoop(client, pair, cancellation), cancellation);
        var revision = await Failures.RetryAsync($"creating {guard}", async () =>
        {
            await regions[0].SwapAsync([guard], [0], _value, cancellation);
            return await regions[0].ReadRevisionAsync(guard, cancellation);
        }, cancellation);
        var guarded = await MeasureAsync(
            clients,
            (client, index) => () =>
                client.WriteGuardedAsync(guard, revision, $"{prefix}/{clients}/data/{index}", _value, cancellation),
            cancellation);
        return new ContentionResult(clients, swaps, guarded, _failed - failedBefore);
    }

    /// <summary>As in etcd's STM, a client reads both keys, and retries with the revisions of the answer.</summary>
    private Func<Task<bool>> SwapLoop(IContender client, string[] keys, CancellationToken cancellation)
    {
        long[]? seen = null;
        return async () =>
        {
            seen ??= await Task.WhenAll(keys.Select(key => client.ReadRevisionAsync(key, cancellation)));
            seen = await client.SwapAsync(keys, seen, _value, cancellation);
            return seen is null;
        };
    }

    /// <param name="createStep">Creates a client's step, which returns whether it has changed a value.</param>
    private async Task<double> MeasureAsync(
        int clients, Func<IContender, int, Func<Task<bool>>> createStep, CancellationToken cancellation)
    {
        var (clock, end, committed) = (Stopwatch.StartNew(), spec.Settle + spec.Length, 0L);
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async index =>
        {
            var step = createStep(regions[index % regions.Count], index);
            while (clock.Elapsed < end)
            {
                try
                {
                    if (await step() && clock.Elapsed is var now && now >= spec.Settle && now < end)
                    {
                        Interlocked.Increment(ref committed);
                    }
                }
                catch (Exception fault) when (Failures.IsOne(fault))
                {
                    cancellation.ThrowIfCancellationRequested();
                    Interlocked.Increment(ref _failed);
                }
            }
        }));
        return committed / spec.Length.TotalSeconds;
    }
}
