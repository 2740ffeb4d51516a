namespace Paxi.Actors.Logs;

/// <summary>The size of consecutive log entries, and the work of executing them.</summary>
/// <param name="Writes">The number of writes: one for each command, or for each key of a transaction.</param>
internal readonly record struct LogGrowth(long Bytes, long Commands, long Writes)
{
    public static LogGrowth Of(LogEntry entry, long writes) =>
        new(entry.Size, entry.Batch.Count, Math.Max(entry.Batch.Count, writes));

    public LogGrowth Plus(LogGrowth other) =>
        new(Bytes + other.Bytes, Commands + other.Commands, Writes + other.Writes);
}
