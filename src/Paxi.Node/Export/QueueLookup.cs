using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>
/// Finds the revisions in which the keys of locks and elections were created. They show who holds and who waits, and a
/// <see cref="RangeSnapshotEntry"/> lacks them.
/// </summary>
internal sealed class QueueLookup(IPaxiClient client, TimeSpan? timeout, CancellationToken cancellation)
{
    private const int ReadsAtOnce = 256;

    /// <param name="revision">The revision of the export.</param>
    /// <returns>The revision of each entry; 0 if it is in no queue, or is no longer known.</returns>
    /// <exception cref="PaxiException">A key was not read.</exception>
    public async Task<long[]> FindAsync(IReadOnlyList<RangeSnapshotEntry> entries, long revision)
    {
        var created = new long[entries.Count];
        var queued = entries.Index().Where(static one => ExportedKey.IsQueueKey(one.Item.Key, one.Item.Lease));
        foreach (var some in queued.Chunk(ReadsAtOnce))
        {
            await Task.WhenAll(some.Select(async one => created[one.Index] = await ReadAsync(one.Item.Key, revision)));
        }

        return created;
    }

    private async Task<long> ReadAsync(string key, long revision)
    {
        var scan = new Scan(KeyRange.Of(key)) { KeysOnly = true, Mode = ReadMode.Log, Timeout = timeout };
        var reply = await client.SendAsync(scan with { Revision = revision }, cancellation);
        if (reply.Store is StoreRefusal { Fault: StoreFault.Compacted })
        {
            reply = await client.SendAsync(scan, cancellation);
        }

        if (reply is not { Outcome: Outcome.Done, Store: ScanResult found })
        {
            throw StoreClient.Fault(reply);
        }

        return found.Entries is [var entry] && entry.CreateRevision <= revision ? entry.CreateRevision : 0;
    }
}
