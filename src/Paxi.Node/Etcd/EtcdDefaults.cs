using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

/// <summary>The defaults that differ for a replica that serves clients of etcd.</summary>
internal static class EtcdDefaults
{
    private const long MaxHistoryBytes = 1 << 30;

    /// <summary>
    /// Kubernetes relies on five minutes of history, so the history gets an eighth of the memory unless the
    /// configuration sets its size. The default quota leaves room for this replica's value only.
    /// </summary>
    /// <param name="section">The section <c>paxi</c> that the replica would use otherwise.</param>
    /// <param name="memoryBytes">The heap that the replica may use.</param>
    /// <param name="diskBytes">The size of the journal's disk; null if it is unknown.</param>
    public static Config WithHistory(Config section, PaxiSettings settings, long memoryBytes, long? diskBytes)
    {
        // The log and two snapshots each hold the history, so a larger one would fill the disk even without any keys.
        var bytes = Math.Min(memoryBytes / 8, (diskBytes ?? long.MaxValue) / 4);
        var mebibytes = Math.Clamp(bytes, StoreLimits.DefaultHistoryBytes, MaxHistoryBytes) >> 20;
        return settings.SetsHistoryBytes
            ? section
            : ConfigurationFactory.ParseString($"store.history-bytes = {mebibytes}m").WithFallback(section);
    }
}
