using System.Diagnostics.CodeAnalysis;

namespace Paxi.Actors.Store;

/// <summary>
/// Decides how scans and watches show the key of a <see cref="LockRecord"/>. The record of a released lock stays in the
/// store for its fencing token, but counts as absent, as the holder's key is with a total order.
/// </summary>
internal static class LockEntries
{
    public static bool IsRecordKey(string key) => key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal);

    public static bool IsReleased(string key, ReadOnlySpan<byte> value) =>
        IsRecordKey(key) && LockRecord.ParseHeader(value, out _) is { IsHeld: false };

    /// <summary>False for an absent key and a released lock. The entry of a record must have its value.</summary>
    public static bool IsShown([NotNullWhen(true)] StoreEntry? entry) =>
        entry is not null && !IsReleased(entry.Key, entry.Value.Span);

    /// <summary>Whether a record is listed without its value, as a replica of the previous release does.</summary>
    public static bool LacksRecord(PageKey key) =>
        key.Entry is { Version: > 0, Value.IsEmpty: true } && IsRecordKey(key.Key);

    /// <summary>Returns null unless the entry is the record of a held lock.</summary>
    public static RecordHolder? HolderOf(StoreEntry? entry) =>
        entry is not null && IsRecordKey(entry.Key)
        && LockRecord.ParseHeader(entry.Value.Span, out _) is { IsHeld: true } record
            ? new RecordHolder(record.Fence, record.Holder, record.Version)
            : null;

    /// <summary>Whether both are records of a held lock that differ at most by renewals.</summary>
    public static bool HaveSameHolder(StoreEntry? left, StoreEntry? right) =>
        HolderOf(left) is { } holder && holder == HolderOf(right);
}

/// <summary>The fields of a held lock's record that a renewal leaves unchanged.</summary>
internal readonly record struct RecordHolder(long Fence, long Id, long Version);
