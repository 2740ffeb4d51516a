using System.Globalization;

namespace Paxi.Bench.Workloads;

/// <summary>Describes a workload for a report, as names and values.</summary>
internal static class WorkloadFacts
{
    /// <param name="parts">The components of the workload, which may differ in any field.</param>
    /// <param name="distribution">How the clients choose keys.</param>
    /// <param name="readMode">Null if the system has no read modes.</param>
    public static KeyValuePair<string, string>[] Of(
        IReadOnlyList<WorkloadSettings> parts, string distribution, string? readMode)
    {
        KeyValuePair<string, string>[] facts =
        [
            new("writes", Each(static part => Percent(part.W) + (part.Inserts ? ", to new keys" : ""))),
            new("keys", Number(CountKeys(parts))),
            new("key distribution", distribution),
            new("value size", Each(static part => part.MaxValueBytes > part.ValueBytes
                ? $"{Number(part.ValueBytes)} to {Number(part.MaxValueBytes)} bytes"
                : $"{Number(part.ValueBytes)} bytes")),
            new("read mode", readMode ?? ""),
            new("transactions", Each(static part =>
                part.Transactions > 0 ? $"{Percent(part.Transactions)}, of {part.TransactionKeys} keys" : "")),
            new("reads followed by a write", Each(static part =>
                part.ReadModifyWrite > 0 ? Percent(part.ReadModifyWrite) : "")),
            new("keys in each read", Each(static part => part.ScanKeys > 0 ? $"1 to {part.ScanKeys}" : "")),
        ];
        return Array.FindAll(facts, static fact => fact.Value.Length > 0);

        string Each(Func<WorkloadSettings, string> describe) =>
            string.Join("; ", parts.Select(describe).Where(static text => text.Length > 0).Distinct());
    }

    /// <summary>A key that several components share counts once.</summary>
    private static long CountKeys(IEnumerable<WorkloadSettings> parts)
    {
        var (count, end) = (0L, 0L);
        foreach (var part in parts.OrderBy(static part => part.Min))
        {
            var next = Math.Max(end, (long)part.Min + part.K);
            count += next - Math.Max(end, part.Min);
            end = next;
        }

        return count;
    }

    private static string Number(long value) => value.ToString("N0", CultureInfo.InvariantCulture);

    private static string Percent(double share) => (100 * share).ToString("0.###' %'", CultureInfo.InvariantCulture);
}
