using System.Globalization;
using System.Text;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>
/// Imports the highest event offset of a Paxi.Persistence journal. Read models may have seen higher offsets than the
/// file has, and an import into a used cluster does not raise the revision, so the offset itself moves to the
/// <see cref="ClockFloor"/>.
/// </summary>
internal static class OffsetImport
{
    public static bool Takes(ExportedKey entry) =>
        entry.Key.EndsWith(ExportNeeds.OffsetKey, StringComparison.Ordinal) && ExportNeeds.IsJournalNumber(entry.Value);

    /// <summary>Stores the highest of the saved offset, the current one and the floor.</summary>
    public static Conditional CommandFor(ExportedKey entry, DateTimeOffset now)
    {
        var floor = Encoding.UTF8.GetBytes(
            ClockFloor.ToOffset(ClockFloor.At(now)).ToString("D19", CultureInfo.InvariantCulture));
        var offset = entry.Value.AsSpan().SequenceCompareTo(floor) > 0 ? entry.Value : floor;
        var isHigher = Condition.Holds(entry.Key, offset) with { Relation = Relation.Greater };
        return new Conditional([isHigher], [], [new Put(entry.Key, offset)]);
    }
}
