using Paxi.Actors.Clients;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Node.Export;
using Paxi.Node.Migration;

namespace Paxi.Node.Cli;

/// <summary>Refuses a file that would not fit into an empty store (docs/operations/capacity.md).</summary>
internal static class RestoreQuota
{
    /// <summary>What WPaxos counts for the rows of an object in its tables.</summary>
    private const int RowBytes = 256;

    /// <summary>A key's record of the command's session, with sequence numbers of up to four bytes.</summary>
    private const int SessionBytes = 22;

    /// <summary>The lengths of a name and of a value take at most this much.</summary>
    private const long LengthBytes = 5;

    // A replica admits a write only if it has this much more room, and the last writes are in flight together.
    private const int AdmissionBytes = 256;

    /// <returns>The quota in bytes; null for a protocol whose needs are not known here.</returns>
    public static long? NeededBy(ExportNeeds file, ClusterProtocol protocol)
    {
        var stored = file.Bytes + OverheadOf(file.Keys);
        if (protocol.HasTotalOrder)
        {
            return stored + (file.Leases * StoreLimits.LeaseBytes);
        }

        var logs = (file.Keys * (RowBytes + SessionBytes)) + file.NameBytes;
        var revisions = protocol.HasKeyRevisions ? (file.Keys * KeyRevisions.RecordBytes) + file.NameBytes : 0;
        return protocol.RecordsTransactions ? stored + logs + revisions + file.DeadlineBytes : null;
    }

    /// <returns>The quota in bytes; null for a protocol that cannot restore the snapshot at all.</returns>
    public static long? NeededBy(EtcdSnapshot file, ClusterProtocol protocol)
    {
        var leases = (long)file.Leases.Count * StoreLimits.LeaseBytes;
        return protocol.HasTotalOrder ? file.Bytes + (file.Keys * LengthBytes) + OverheadOf(file.Keys) + leases : null;
    }

    /// <exception cref="PaxiFailedException">A replica reports a smaller quota.</exception>
    public static async Task CheckAsync(IClusterAccess cluster, long? needed, CancellationToken cancellation)
    {
        if (needed is not { } bytes)
        {
            return;
        }

        // A user who may write only some keys cannot read the quota. The replicas still enforce it.
        var quotas = await ClusterQuotas.ReadAsync(cluster, cancellation);
        if (quotas.MinBy(static one => one.Quota) is { } smallest && bytes > smallest.Quota)
        {
            throw new PaxiFailedException(Replies.Failed(
                $"the file needs {StoreQuota.Format(bytes)} with the overhead of its keys, and the quota of "
                + $"{smallest.Id} is {StoreQuota.Format(smallest.Quota)}; raise it with `paxi quota SIZE`, to at least "
                + $"{(bytes >> 20) + 1}m"));
        }
    }

    private static long OverheadOf(long keys) =>
        (keys * StoreUsage.KeyOverheadBytes) + (Math.Min(keys, WriteWindow.FinalKeys) * AdmissionBytes);
}
