using Grpc.Core;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>Continues a scan in key order after the store has ended its result at the size of a page.</summary>
internal static class ScanPages
{
    /// <summary>Whether the page has fewer entries than the scan asked for.</summary>
    public static bool IsCut(Scan scan, ScanResult page) =>
        page.HasMore && !scan.CountOnly && (scan.Limit == 0 || page.Entries.Count < scan.Limit);

    /// <param name="scan">It must name a revision that the store has reached.</param>
    /// <exception cref="RpcException">The page cannot be read.</exception>
    public static async Task<ScanResult> ReadPageAsync(Backend backend, Scan scan, ServerCallContext call)
    {
        if (!SerializableReads.Serves(backend, scan))
        {
            return await backend.ReadAsync<ScanResult>(scan, call);
        }

        // The first page may have come from a replica that is ahead of this one.
        backend.Returned.Raise(scan.Revision);
        var reply = await SerializableReads.SendAsync(backend, scan, call);

        // The client actor may have completed the read inline, and must not assemble the response.
        await Task.Yield();
        return (ScanResult)backend.Done(reply, isRepeatable: true).Store!;
    }

    /// <summary>Yields the first page, and then the following ones.</summary>
    /// <param name="scan">It must name the revision at which the first page was read.</param>
    /// <exception cref="RpcException">A page cannot be read.</exception>
    public static async IAsyncEnumerable<ScanResult> ReadAsync(
        Backend backend, Scan scan, ScanResult first, ServerCallContext call)
    {
        for (var page = first; ; page = await ReadPageAsync(backend, scan, call))
        {
            call.CancellationToken.ThrowIfCancellationRequested();
            yield return page;
            if (!IsCut(scan, page))
            {
                yield break;
            }

            var last = page.Entries[^1].Key;
            scan = scan with
            {
                Range = scan.RangeAfter(last),
                Limit = scan.Limit == 0 ? 0 : scan.Limit - page.Entries.Count,
            };
        }
    }
}
