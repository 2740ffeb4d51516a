using System.Globalization;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The age and size of the sender's journal, by which an operator tells which of two clusters has the data. It is sent
/// only to replicas of another cluster, just before an <see cref="EpochIdentity"/>.
/// </summary>
/// <param name="Created">In Unix seconds; 0 for a journal that has no record of it.</param>
/// <param name="Bytes">The size of the journal's files; 0 if the journal has none or they cannot be listed.</param>
internal sealed record JournalSummary(ReplicaId From, long Created, long Bytes) : IWireMessage
{
    private static readonly long s_latest = DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    /// <summary>Whether this journal is known to have been created after the other one.</summary>
    public bool IsYoungerThan(JournalSummary other) => Created > other.Created;

    /// <summary>For example "3 days old, created 2026-01-05 09:30:00 UTC, 1.5 GiB on disk".</summary>
    public string Describe(DateTimeOffset now)
    {
        var size = Bytes > 0 ? $"{ShowSize(Bytes)} on disk" : "size unknown";
        if (Created <= 0 || Created > s_latest)
        {
            return $"age unknown, {size}";
        }

        var created = DateTimeOffset.FromUnixTimeSeconds(Created);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{ShowAge(now - created)} old, created {created:yyyy-MM-dd HH:mm:ss} UTC, {size}");
    }

    public static void Write(JournalSummary summary, WireWriter writer)
    {
        writer.VarInt(summary.Created);
        writer.VarInt(summary.Bytes);
    }

    public static JournalSummary Read(ref WireReader reader, ReplicaId from) =>
        new(from, reader.VarInt(), reader.VarInt());

    private static string ShowAge(TimeSpan age) => age switch
    {
        { TotalDays: >= 2 } => Show(Math.Floor(age.TotalDays), "days"),
        { TotalHours: >= 2 } => Show(Math.Floor(age.TotalHours), "hours"),
        { TotalMinutes: >= 2 } => Show(Math.Floor(age.TotalMinutes), "minutes"),
        _ => Show(Math.Max(0, Math.Floor(age.TotalSeconds)), "s"),
    };

    private static string ShowSize(long bytes) => bytes switch
    {
        >= 1 << 30 => Show(bytes / (double)(1 << 30), "GiB"),
        >= 1 << 20 => Show(bytes / (double)(1 << 20), "MiB"),
        _ => Show(bytes / (double)(1 << 10), "KiB"),
    };

    private static string Show(double number, string unit) =>
        string.Create(CultureInfo.InvariantCulture, $"{number:0.#} {unit}");
}
