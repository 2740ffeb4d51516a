using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using Grpc.Core;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Etcd.Messages;

namespace Paxi.Node.Etcd;

/// <summary>Hashes the entries that this node's own replica holds at a revision, for comparison with others.</summary>
internal static class StoreHash
{
    /// <param name="revision">0 for the newest revision that the replica has executed.</param>
    /// <exception cref="RpcException">The revision cannot be read.</exception>
    public static async Task<HashKVResponse> ComputeAsync(
        Backend backend, long revision, CancellationToken cancellation)
    {
        if (!backend.HasTotalOrder || backend.Serializable != ReadMode.Any)
        {
            throw Errors.Unimplemented($"{backend.Protocol} cannot hash the state of one replica; "
                + "paxi consensus compares what the replicas hold");
        }

        await backend.Returned.WaitForReplicaAsync();
        var status = await ReadAsync<StoreStatus>(new GetStoreStatus());
        var scan = new Scan(KeyRange.All) { Revision = revision == 0 ? status.Revision : revision };
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (var hasMore = true; hasMore;)
        {
            var page = await ReadAsync<ScanResult>(scan);
            foreach (var entry in page.Entries)
            {
                hash.AppendData(Responses.Of(entry).ToByteArray());
            }

            hasMore = page.HasMore;
            scan = hasMore ? scan with { Range = scan.Range.After(page.Entries[^1].Key) } : scan;
        }

        return new HashKVResponse
        {
            Header = backend.Header(status.Revision),
            Hash = BinaryPrimitives.ReadUInt32BigEndian(hash.GetHashAndReset()),
            CompactRevision = status.OldestRevision,
            HashRevision = scan.Revision,
        };

        async Task<T> ReadAsync<T>(StoreCommand command) where T : StoreResult
        {
            var reply = await backend.Local.SendAsync(command with { Mode = ReadMode.Any }, cancellation);
            return (T)backend.Done(reply, isRepeatable: true).Store!;
        }
    }
}
