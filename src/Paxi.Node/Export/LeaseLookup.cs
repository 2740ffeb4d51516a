using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Client.WatchesAndLeases;
using Paxi.Core.Commands;
using Paxi.KeyValue.Mvcc;

namespace Paxi.Node.Export;

/// <summary>
/// Finds the time to live of the keys of an export, in a store with a total order. Leases have no history, so it reads
/// them after the keys.
/// </summary>
internal sealed class LeaseLookup(IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation)
{
    private const int ReadsAtOnce = 256;

    /// <summary>The time to live of each lease that was read; null if it has ended.</summary>
    private readonly Dictionary<long, Task<TimeSpan?>> _leases = [];

    /// <returns>The lease of each entry.</returns>
    /// <exception cref="PaxiException">A lease was not read.</exception>
    public async Task<List<SavedLease>> FindAsync(IEnumerable<RangeSnapshotEntry> entries)
    {
        var found = new List<SavedLease>();
        foreach (var some in entries.Chunk(ReadsAtOnce))
        {
            found.AddRange(await Task.WhenAll(some.Select(FindAsync)));
        }

        return found;
    }

    private async Task<SavedLease> FindAsync(RangeSnapshotEntry entry)
    {
        if (entry.Lease == 0)
        {
            return default;
        }

        if (await TimeToLiveAsync(entry.Lease) is { } timeToLive)
        {
            return new(entry.Lease, timeToLive);
        }

        // The lease has ended since the export's revision. The key has ended with it, unless a write detached it.
        var ended = new SavedLease(entry.Lease, StoreLimits.MinTimeToLive);
        var scan = new Scan(KeyRange.Of(entry.Key)) { KeysOnly = true };
        if (await ReadAsync(scan) is not ScanResult { Entries: [var current] })
        {
            return ended;
        }

        if (current.Lease == 0)
        {
            return default;
        }

        return await TimeToLiveAsync(current.Lease) is { } later ? new(current.Lease, later) : ended;
    }

    private Task<TimeSpan?> TimeToLiveAsync(long id)
    {
        lock (_leases)
        {
            return _leases.TryGetValue(id, out var known) ? known : _leases[id] = AskAsync();
        }

        async Task<TimeSpan?> AskAsync() => (await ReadAsync(new GetLease(id)) as LeaseResult)?.TimeToLive;
    }

    private async Task<StoreResult?> ReadAsync(StoreCommand read)
    {
        var reply = await client.SendAsync(read with { Mode = ReadMode.Log, Timeout = timeout }, cancellation);
        return reply is { Outcome: Outcome.Done } or { Store: StoreRefusal { Fault: StoreFault.NoSuchLease } }
            ? reply.Store
            : throw StoreClient.Fault(reply);
    }
}
