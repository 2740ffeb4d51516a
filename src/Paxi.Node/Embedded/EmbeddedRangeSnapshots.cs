using System.Runtime.CompilerServices;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Node.Embedded;

/// <summary>Reads the keys of one revision from the first embedded replica that sends them.</summary>
/// <param name="replicas">In the order in which they are asked.</param>
/// <param name="clusterId">The ID that the replica must have; null if it is not known.</param>
internal sealed class EmbeddedRangeSnapshots(
    AdminChannel channel, IEnumerable<ReplicaAddress> replicas, string? clusterId)
{
    /// <exception cref="IOException">No replica sends the range, or it ends early.</exception>
    public async IAsyncEnumerable<RangeSnapshotPage> ReadAsync(
        KeyRange range, long minRevision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var request = new RangeSnapshotRequest(range.Start.ToArray(), range.End.ToArray(), minRevision, Cursor: null);
        var (connection, chunk) = await OpenAsync(request, cancellation);
        while (chunk.Cursor is { } cursor)
        {
            yield return new RangeSnapshotPage(chunk.Revision, Array.ConvertAll(chunk.Keys, EntryOf), chunk.IsInOrder);
            chunk = await AskAsync(connection, request with { Cursor = cursor }, cancellation);
        }
    }

    private static RangeSnapshotEntry EntryOf(RangeSnapshotKey key) =>
        new(KeyEncoding.GetString(key.Key), key.Value, key.Lease);

    private static Task<RangeSnapshotChunk> AskAsync(
        AdminConnection connection, RangeSnapshotRequest request, CancellationToken cancellation) =>
        connection.AskAsync<RangeSnapshotChunk>(
            AdminOperation.ReadRangeSnapshot, request, RangeSnapshotReader.PageTimeout, cancellation);

    private async Task<(AdminConnection Connection, RangeSnapshotChunk First)> OpenAsync(
        RangeSnapshotRequest request, CancellationToken cancellation)
    {
        var problems = new List<string>();
        foreach (var replica in replicas)
        {
            try
            {
                var connection = await channel.ConnectAsync(replica, timeout: null, cancellation);
                var found = DeploymentIdentity.Show(connection.Info.Deployment);
                if (found == (clusterId ?? found))
                {
                    return (connection, await AskAsync(connection, request, cancellation));
                }

                problems.Add($"{replica.Id}: cluster ID mismatch: it has {found}");
            }
            catch (AdminException problem)
            {
                problems.Add($"{replica.Id}: {problem.Message}");
            }
        }

        throw new IOException(string.Join("; ", problems));
    }
}
