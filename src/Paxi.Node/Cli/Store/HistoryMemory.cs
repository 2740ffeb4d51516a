using Paxi.Actors.Gateway;
using Paxi.Node.Diagnosis;

namespace Paxi.Node.Cli;

/// <summary>
/// The history does not count toward the quota. A replica's default quota only leaves room for the history of its
/// configuration file (see <see cref="StoreQuota.DefaultOf"/>).
/// </summary>
internal static class HistoryMemory
{
    /// <param name="history">The new limit in bytes.</param>
    /// <param name="configured">The limit of the configuration file in bytes.</param>
    /// <returns>Null if every quota leaves enough memory.</returns>
    public static string? Warning(IEnumerable<ReplicaQuota> quotas, long history, long configured)
    {
        if (history <= configured)
        {
            return null;
        }

        var reduction = 2 * (history - configured) / 3;
        var smallest = quotas.Where(quota => quota.Quota > quota.Default - reduction).MinBy(static one => one.Default);
        if (smallest is null)
        {
            return null;
        }

        var mebibytes = (smallest.Default - reduction) >> 20;
        var remedy = mebibytes > 0
            ? FormattableString.Invariant($"Lower the quota with `paxi quota {mebibytes}m`.")
            : "Add memory, or choose a smaller history.";
        return $"warning: Replica {smallest.Id} can run out of memory when its store is full, because its quota "
            + $"leaves room for only {StoreQuota.Format(configured)} of history. {remedy}";
    }
}
