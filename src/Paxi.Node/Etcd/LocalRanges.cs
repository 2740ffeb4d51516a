using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>
/// Reads a large linearizable range from this node's replica, so that its entries need not come from the leader. A
/// small linearizable read gets the current revision, and the range is then read locally at that revision. That takes
/// two steps, so a range that is new or was small last time is read in the usual way. Thread-safe.
/// </summary>
internal sealed class LocalRanges(Backend backend)
{
    private const int MinLargeBytes = 64 << 10;

    /// <summary>Recent ranges by their hash. A collision or a race only selects the slower way to read.</summary>
    private readonly (int Hash, bool MayBeLarge)[] _recent = new (int, bool)[1024];

    public bool Serves(Scan scan) => backend is { HasTotalOrder: true, Serializable: ReadMode.Any }
        && scan is { Range.IsSingle: false, CountOnly: false, Revision: 0, Mode: not ReadMode.Any };

    public async ValueTask<Reply> SendAsync(Scan scan, ServerCallContext call)
    {
        var hash = HashOf(scan);
        var slot = (uint)hash % _recent.Length;
        var remembered = _recent[slot];
        if (remembered.Hash != hash)
        {
            // In a burst, the same range is requested many times before its first result arrives.
            _recent[slot] = (hash, MayBeLarge: true);
        }

        var reply = remembered.Hash == hash && remembered.MayBeLarge
            ? await ReadLocallyAsync(scan, call)
            : await backend.SendLastAsync(scan, call);
        if (reply.Store is ScanResult page)
        {
            _recent[slot] = (hash, page.Entries.Sum(static one => one.Key.Length + one.Value.Length) >= MinLargeBytes);
        }

        return reply;
    }

    private static int HashOf(Scan scan)
    {
        var hash = default(HashCode);
        hash.AddBytes(scan.Range.Start.Span);
        hash.AddBytes(scan.Range.End.Span);
        hash.Add((scan.Limit, scan.KeysOnly));
        return hash.ToHashCode();
    }

    private async ValueTask<Reply> ReadLocallyAsync(Scan scan, ServerCallContext call)
    {
        var firstKey = new Scan(scan.Range with { End = default }) { CountOnly = true, Mode = scan.Mode };
        var confirmed = await backend.SendAsync(firstKey, call);
        if (confirmed.Store is not ScanResult { Revision: var revision })
        {
            return confirmed;
        }

        backend.Returned.Raise(revision);
        await backend.Returned.WaitForReplicaAsync();

        // At exactly that revision, the result is the one that the linearizable read would have returned.
        var local = await backend.SendLastAsync(scan with { Mode = ReadMode.Any, Revision = revision }, call);
        return local.Store switch
        {
            ScanResult page when page.Revision >= revision =>
                confirmed with { Store = page with { Revision = revision } },
            null => local,

            // The replica has not reached the revision, or has compacted it.
            _ => await backend.SendLastAsync(scan, call),
        };
    }
}
