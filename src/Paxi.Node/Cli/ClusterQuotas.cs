using Paxi.Node.Diagnosis;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>The quotas of the replicas, for commands that also work without them.</summary>
internal static class ClusterQuotas
{
    private const long Mebibyte = 1 << 20;

    /// <returns>Those of the replicas that answer; none for a user who may not read the status.</returns>
    public static async Task<ReplicaQuota[]> ReadAsync(IClusterAccess cluster, CancellationToken cancellation)
    {
        if (cluster.IsForwarded)
        {
            return [];
        }

        try
        {
            return ReplicaQuota.All(await ClusterStatus.ReadAsync(cluster.Settings, cluster.Admin, cancellation));
        }
        catch (DeniedException)
        {
            return [];
        }
    }

    /// <summary>The exact size, as the command line accepts it.</summary>
    public static string Argument(long bytes) => bytes > 0 && bytes % Mebibyte == 0
        ? FormattableString.Invariant($"{bytes / Mebibyte}m")
        : FormattableString.Invariant($"{bytes}");
}
