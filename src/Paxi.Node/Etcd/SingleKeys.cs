using System.Text;
using System.Text.Unicode;
using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

// In abd and dynamo, a write does not know what it replaces, so prev_kv is Unimplemented and deleted is always 0.

/// <summary>The part of etcd's KV service that works without revisions: get, put and delete of a single key.</summary>
internal static class SingleKeys
{
    /// <summary>Returns the equivalent single-key command, or null if there is none.</summary>
    /// <param name="knowsPrevious">Whether a write of this protocol returns the previous value.</param>
    public static KeyCommand? Command(StoreOperation operation, bool knowsPrevious) => operation switch
    {
        Scan { Revision: 0, MinModRevision: 0, MaxModRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0 } scan
            when Key(scan.Range) is { } key => new Get(key) { Mode = scan.Mode },
        Put { Lease: 0, KeepsValue: false, KeepsLease: false } put when knowsPrevious || !put.WantsPrevious =>
            new Set(put.Key, put.Value),
        DeleteRange delete when (knowsPrevious || !delete.WantsPrevious) && Key(delete.Range) is { } key => new Delete(key),
        _ => null,
    };

    /// <param name="reply">The successful reply to the operation's <see cref="Command"/>.</param>
    public static StoreResult Result(StoreOperation operation, string key, Reply reply)
    {
        StoreEntry[] found = reply is { IsValueKnown: true, Value: { } value } ? [new StoreEntry(key, value, 0, 0, 1, 0)] : [];
        return operation switch
        {
            Scan scan => new ScanResult(
                scan.CountOnly ? [] : scan.KeysOnly ? [.. found.Select(static entry => entry with { Value = default })] : found,
                found.Length,
                HasMore: false),
            Put put => new PutResult(put.WantsPrevious ? found.FirstOrDefault() : null),
            _ => new DeleteResult(found.Length, ((DeleteRange)operation).WantsPrevious ? found : []),
        };
    }

    /// <summary>The refusal of a request that needs revisions, where each key has its own.</summary>
    public static RpcException NotOffered(string protocol) => new(new Status(StatusCode.Unimplemented,
        $"{protocol} has no total order, which etcd's revisions, ranges, leases and locks need; "
        + "it offers single keys, and transactions that compare their values; docs/concepts/store.md lists the "
        + "protocols that offer all"));

    /// <summary>The result with revision 0 and version 1 throughout, as <see cref="Result"/> reports them.</summary>
    public static StoreResult WithoutRevisions(StoreResult result) => result switch
    {
        ScanResult scan => new ScanResult([.. scan.Entries.Select(EntryWithoutRevisions)], scan.Count, scan.HasMore),
        PutResult put => new PutResult(put.Previous is null ? null : EntryWithoutRevisions(put.Previous)),
        DeleteResult delete => new DeleteResult(delete.Deleted, [.. delete.Previous.Select(EntryWithoutRevisions)]),
        ConditionalResult parts => new ConditionalResult(parts.Succeeded, [.. parts.Results.Select(WithoutRevisions)]),
        _ => result with { Revision = 0 },
    };

    private static StoreEntry EntryWithoutRevisions(StoreEntry entry) => new(entry.Key, entry.Value, 0, 0, 1, 0);

    private static string? Key(KeyRange range) =>
        range.IsSingle && Utf8.IsValid(range.Start.Span) ? Encoding.UTF8.GetString(range.Start.Span) : null;
}
