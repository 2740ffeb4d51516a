using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>Finds the keys of a cluster of any protocol.</summary>
internal static class ClusterKeys
{
    /// <returns>Null if the cluster has no keys.</returns>
    public static async Task<string?> AnyKeyAsync(
        StoreCall call, IClusterAccess cluster, CancellationToken cancellation)
    {
        var perKey = await OpenPerKeyAsync(call, cluster, KeyRange.All, cancellation);
        if (perKey is null)
        {
            var page = await call.DoAsync<ScanResult>(FirstKeyScan(KeyRange.All));
            return page.Entries is [var first, ..] ? first.Key : null;
        }

        await cluster.FollowVotersAsync(cancellation);
        return (await perKey.ReadAsync(cancellation).FirstOrDefaultAsync(cancellation))?.Key;
    }

    /// <summary>Opens a reader for a store whose keys have no common revision.</summary>
    /// <returns>Null if the store can be scanned at one revision.</returns>
    public static async Task<PerKeyReader?> OpenPerKeyAsync(
        StoreCall call, IClusterAccess cluster, KeyRange range, CancellationToken cancellation)
    {
        var reply = await call.Client.SendAsync(FirstKeyScan(range) with { Timeout = call.Timeout }, cancellation);
        cancellation.ThrowIfCancellationRequested();
        if (reply.Store is not StoreRefusal { Fault: StoreFault.NoOrder or StoreFault.NotBegun } refusal)
        {
            return reply.Outcome switch
            {
                Outcome.Done => null,
                Outcome.Failed => throw new PaxiFailedException(reply),
                _ => throw new PaxiUnknownOutcomeException(reply),
            };
        }

        return new PerKeyReader(refusal.Fault == StoreFault.NoOrder ? call.ScanAsync : null, ReadListedAsync)
        {
            Range = range,
        };

        async IAsyncEnumerable<ExportedKey> ReadListedAsync(KeyRange rest)
        {
            using var listed = await ListAsync();
            await foreach (var key in listed.ReadAsync(call.Client, rest, call.Timeout, cancellation))
            {
                yield return key;
            }
        }

        async Task<ListedKeys> ListAsync()
        {
            try
            {
                return await ListedKeys.FetchAsync(cluster.Settings, cluster.Channel, cancellation);
            }
            catch (PaxiFailedException tooFewLists) when (refusal.Fault == StoreFault.NotBegun)
            {
                throw new PaxiFailedException(reply with
                {
                    Error = $"the keys cannot be scanned: {reply.Error}; and {tooFewLists.Reply.Error}",
                });
            }
        }
    }

    private static Scan FirstKeyScan(KeyRange range) => new(range) { Limit = 1, Mode = ReadMode.Log };
}
