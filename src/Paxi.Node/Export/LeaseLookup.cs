using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>
/// Finds the time to live of the keys of an export, in a store with a total order. Leases have no history, so it reads
/// them after the keys. A lease gets no time to live if it has ended by then, or has a key that the user may not read.
/// </summary>
internal sealed class LeaseLookup(IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation)
{
    private const int ReadsAtOnce = 256;

    private readonly Dictionary<long, SavedLease> _leases = new() { [0] = default };

    /// <returns>The lease of each entry.</returns>
    /// <exception cref="PaxiException">A lease was not read.</exception>
    public async Task<List<SavedLease>> FindAsync(IEnumerable<RangeSnapshotEntry> entries)
    {
        long[] ids = [.. entries.Select(static entry => entry.Lease)];
        foreach (var some in ids.Distinct().Where(id => !_leases.ContainsKey(id)).Chunk(ReadsAtOnce))
        {
            foreach (var lease in await Task.WhenAll(some.Select(ReadAsync)))
            {
                _leases.Add(lease.Id, lease);
            }
        }

        return [.. ids.Select(id => _leases[id])];
    }

    private async Task<SavedLease> ReadAsync(long id) =>
        await client.SendAsync(new GetLease(id) { Mode = ReadMode.Log, Timeout = timeout }, cancellation) switch
        {
            { Outcome: Outcome.Done, Store: LeaseResult lease } => new(id, lease.TimeToLive),
            { Store: StoreRefusal { Fault: StoreFault.NoSuchLease or StoreFault.Denied } } => new(id, TimeSpan.Zero),
            var reply => throw StoreClient.Fault(reply),
        };
}
