using Google.Protobuf;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>Converts store results to etcd responses. Values are not copied, because they are never modified.</summary>
internal static class Responses
{
    public static ByteString Bytes(string key) => UnsafeByteOperations.UnsafeWrap(KeyEncoding.GetBytes(key));

    public static Messages.KeyValue Of(StoreEntry entry) => new()
    {
        Key = Bytes(entry.Key),
        Value = UnsafeByteOperations.UnsafeWrap(entry.Value),
        CreateRevision = entry.CreateRevision,
        ModRevision = entry.ModRevision,
        Version = entry.Version,
        Lease = entry.Lease,
    };

    public static RangeResponse Of(ScanResult result, Header header) =>
        new() { Header = header, Kvs = { result.Entries.Select(Of) }, Count = result.Count, More = result.HasMore };

    public static PutResponse Of(PutResult result, Header header) =>
        new() { Header = header, PrevKv = result.Previous is { } previous ? Of(previous) : null };

    public static DeleteRangeResponse Of(DeleteResult result, Header header) =>
        new() { Header = header, Deleted = result.Deleted, PrevKvs = { result.Previous.Select(Of) } };

    public static TxnResponse Of(ConditionalResult result, Header header)
    {
        // Operations before the first write report the previous revision, and the others report the transaction's.
        var revisionSoFar = HasWritten(result) ? Math.Max(0, result.Revision - 1) : result.Revision;
        return Of(result, header, ref revisionSoFar);
    }

    public static WatchEvent Of(KeyChange change) => new()
    {
        Kind = change.Entry is null ? WatchEvent.Types.Kind.Delete : WatchEvent.Types.Kind.Put,
        Kv = change.Entry is { } entry ? Of(entry)
            : new() { Key = Bytes(change.Key), ModRevision = change.Revision },
        PrevKv = change.Previous is { } previous ? Of(previous) : null,
    };

    /// <summary>The approximate size of an entry in a response.</summary>
    public static long Size(StoreEntry? entry) => entry is null ? 0 : entry.Key.Length + entry.Value.Length + 32;

    public static bool HasWritten(StoreResult result) =>
        result is ConditionalResult nested ? nested.Results.Any(HasWritten) : result is PutResult or DeleteResult { Deleted: > 0 };

    private static TxnResponse Of(ConditionalResult result, Header header, ref long revisionSoFar)
    {
        var response = new TxnResponse { Header = header, Succeeded = result.Succeeded };
        foreach (var part in result.Results)
        {
            revisionSoFar = part is not ConditionalResult && HasWritten(part) ? part.Revision : revisionSoFar;
            var partHeader = new Header { Revision = revisionSoFar };
            response.Responses.Add(part switch
            {
                ScanResult scan => new ResponseOp { Range = Of(scan, partHeader) },
                PutResult put => new ResponseOp { Put = Of(put, partHeader) },
                DeleteResult delete => new ResponseOp { DeleteRange = Of(delete, partHeader) },
                _ => new ResponseOp { Txn = Of((ConditionalResult)part, partHeader, ref revisionSoFar) },
            });
        }

        return response;
    }
}
