using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Export;

namespace Paxi.Node.Cli;

/// <summary>The quota and retention in a backup. A restore never sets them, because the machines may differ.</summary>
internal static class ClusterLimits
{
    /// <summary>What the protocol lacks, or the user may not read, is left out.</summary>
    /// <param name="hasHistory">Whether the cluster is expected to have revisions, and so a history.</param>
    public static async Task<BackupLimits> ReadAsync(
        StoreCall call, IClusterAccess cluster, bool hasHistory, CancellationToken cancellation)
    {
        var quotas = await ClusterQuotas.ReadAsync(cluster, cancellation);
        var read = new GetRetention { Mode = ReadMode.Any, Timeout = call.Timeout };
        var retention = await ReadRetentionAsync(
            () => call.Client.SendAsync(read, cancellation), hasHistory, cancellation);
        return new(
            quotas.MaxBy(static quota => quota.Version) is { Set: > 0 } newest ? newest.Set : null,
            retention?.HistoryBytes, retention?.MaxVersions, retention?.MaxOldVersionBytes);
    }

    /// <summary>
    /// One replica answers, because <c>store.revisions = off</c> allows no other mode. The caller's scan may have
    /// only just enabled revisions, so a replica that reports no history is behind, and is asked again.
    /// </summary>
    public static async Task<RetentionResult?> ReadRetentionAsync(
        Func<Task<Reply>> read, bool hasHistory, CancellationToken cancellation)
    {
        var reply = await RepeatedWrite.SendAsync(
            read, answer => !hasHistory || answer.Store is not RetentionResult { HistoryBytes: null }, cancellation);
        return reply.Store as RetentionResult;
    }

    public static void ReportDifferences(TextWriter output, BackupLimits saved, BackupLimits target)
    {
        var commands = new List<string>();
        if (saved.Quota is { } quota && quota != target.Quota)
        {
            commands.Add($"paxi quota {ClusterQuotas.Argument(quota)}");
        }

        // A protocol without retention reports no limit on versions.
        if (target.MaxVersions is not null && RetentionOptions(saved, target).ToArray() is [_, ..] options)
        {
            commands.Add($"paxi retention {string.Join(' ', options)}");
        }

        if (commands.Count > 0)
        {
            output.WriteLine("warning: The cluster keeps its limits. To use those of the backup, run:");
            commands.ForEach(command => output.WriteLine($"  {command}"));
        }
    }

    private static IEnumerable<string> RetentionOptions(BackupLimits saved, BackupLimits target)
    {
        // A store without revisions has no history.
        if (saved.HistoryBytes is { } history && target.HistoryBytes is { } current && history != current)
        {
            yield return $"--history {ClusterQuotas.Argument(history)}";
        }

        if (saved.MaxVersions is { } versions && versions != target.MaxVersions)
        {
            yield return FormattableString.Invariant($"--max-versions {versions}");
        }

        if (saved.MaxOldVersionBytes is { } old && old != target.MaxOldVersionBytes)
        {
            yield return $"--old-versions {ClusterQuotas.Argument(old)}";
        }
    }
}
