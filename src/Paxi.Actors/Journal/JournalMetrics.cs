using System.Diagnostics.Metrics;

namespace Paxi.Actors.Journal;

/// <summary>The journal's metrics, tagged with the replica.</summary>
internal static class JournalMetrics
{
    private static readonly Meter Meter = new("Paxi");

    internal static readonly Counter<long> Commits =
        Meter.CreateCounter<long>("paxi.journal.commits", "{commit}", "Write batches made durable, each with one sync");

    internal static readonly Counter<long> Records =
        Meter.CreateCounter<long>("paxi.journal.records", "{record}", "Puts, deletes and range deletes made durable");

    internal static readonly Counter<long> Bytes =
        Meter.CreateCounter<long>("paxi.journal.bytes", "By", "Bytes of keys and values made durable");

    internal static readonly Counter<long> Damaged =
        Meter.CreateCounter<long>("paxi.journal.damaged", "{finding}", "Damaged snapshots and decided entries found");

    internal static readonly Counter<long> Repairs =
        Meter.CreateCounter<long>("paxi.journal.repairs", "{repair}", "Repairs of such damage that were completed");

    internal static readonly Counter<long> Verifications = Meter.CreateCounter<long>(
        "paxi.journal.verifications", "{snapshot}", "Stored snapshots that were read back and found intact");

    internal static readonly Histogram<double> SyncDuration =
        Meter.CreateHistogram<double>("paxi.journal.sync.duration", "s", "Time to write and sync a batch");
}
