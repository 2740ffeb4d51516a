using System.Diagnostics.CodeAnalysis;

namespace Paxi.Actors.Store;

/// <summary>
/// Decides how scans and watches show the key of a <see cref="LockRecord"/>. The record of a released lock stays in the
/// store for its fencing token, but counts as absent, as the holder's key is with a total order.
/// </summary>
internal static class LockEntries
{
    public static bool IsRecordKey(string key) => key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal);

    public static bool IsReleased(ReadOnlySpan<byte> value) =>
        LockRecord.ParseHeader(value, out _) is { IsHeld: false };

    /// <summary>False for an absent key and a released lock. The entry of a record must have its value.</summary>
    public static bool IsShown([NotNullWhen(true)] StoreEntry? entry) =>
        entry is not null && !(IsRecordKey(entry.Key) && IsReleased(entry.Value.Span));

    /// <summary>Whether the page has an entry that <see cref="IsShown"/> needs the value of.</summary>
    public static bool HasRecord(KeyPage page) => page.Keys.Any(IsRecord);

    /// <summary>
    /// Ends a page without values before its first record, so that the caller can read the rest with values.
    /// </summary>
    /// <param name="page">It must have a record.</param>
    public static KeyPage BeforeFirstRecord(KeyPage page, ScanKeys scan) => page with
    {
        Keys = [.. page.Keys.TakeWhile(static key => !IsRecord(key))],
        Rest = scan.RangeFrom(KeyEncoding.GetBytes(page.Keys.First(IsRecord).Key)),
    };

    private static bool IsRecord(PageKey key) => key.Entry is { Version: > 0 } && IsRecordKey(key.Key);
}
