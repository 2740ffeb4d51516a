using System.Text;
using Google.Protobuf;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>From results of the store to responses of etcd. Values are not copied: nobody changes those of a result.</summary>
internal static class Responses
{
    public static ByteString Bytes(string key) => UnsafeByteOperations.UnsafeWrap(Encoding.UTF8.GetBytes(key));

    public static KeyValue Of(StoreEntry entry) => new()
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

    public static TxnResponse Of(ConditionalResult result, Header header) =>
        new() { Header = header, Succeeded = result.Succeeded, Responses = { result.Results.Select(Part) } };

    public static WatchEvent Of(KeyChange change) => new()
    {
        Kind = change.Entry is null ? WatchEvent.Types.Kind.Delete : WatchEvent.Types.Kind.Put,
        Kv = change.Entry is { } entry ? Of(entry) : new KeyValue { Key = Bytes(change.Key), ModRevision = change.Revision },
        PrevKv = change.Previous is { } previous ? Of(previous) : null,
    };

    /// <summary>About what an entry takes in a response.</summary>
    public static long Size(StoreEntry? entry) => entry is null ? 0 : entry.Key.Length + entry.Value.Length + 32;

    private static ResponseOp Part(StoreResult part)
    {
        var header = new Header { Revision = part.Revision };
        return part switch
        {
            ScanResult scan => new ResponseOp { Range = Of(scan, header) },
            PutResult put => new ResponseOp { Put = Of(put, header) },
            DeleteResult delete => new ResponseOp { DeleteRange = Of(delete, header) },
            _ => new ResponseOp { Txn = Of((ConditionalResult)part, header) },
        };
    }
}
