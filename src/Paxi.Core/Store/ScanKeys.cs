using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Store;

/// <summary>
/// Reads one page of a range where the protocol has no total order. The result is a <see cref="KeyPage"/>. The gateway
/// answers it, so it never enters a log. In the mode <c>Any</c> the page is local and may be stale; otherwise it is
/// complete.
/// </summary>
internal sealed record ScanKeys(KeyRange Range) : StoreCommand
{
    /// <summary>The most keys of any page, which bounds how long a role is busy with it.</summary>
    public const int MaxKeys = 4096;

    /// <summary>A page ends with the key that takes it past this size.</summary>
    public const int PageBytes = 512 << 10;

    /// <summary>The most keys of this page, from 1 to <see cref="MaxKeys"/>.</summary>
    public int Limit { get; init; } = MaxKeys;

    /// <summary>Whether to omit the values. Those of locks remain, because they show whether a lock is held.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>For watches: a deleted key is listed with version 0 and the revision of its delete.</summary>
    public bool WantsDeleted { get; init; }

    /// <summary>Whether the page begins at the end of the range. It excludes <see cref="WantsDeleted"/>.</summary>
    public bool Descending { get; init; }

    internal override StoreCode Code => StoreCode.ScanKeys;

    /// <summary>Compares two keys in the order of the scan.</summary>
    public int Compare(ObjectKey left, ObjectKey right) => Descending ? right.CompareTo(left) : left.CompareTo(right);

    /// <summary>The part of the range from a key on, in the order of the scan.</summary>
    public KeyRange RangeFrom(ReadOnlySpan<byte> key) =>
        Descending ? Range with { End = (byte[])[.. key, 0] } : Range with { Start = key.ToArray() };
}

/// <summary>A key of a <see cref="KeyPage"/>.</summary>
/// <param name="Entry">Null if the key's state is uncertain, so the client must read it separately.</param>
internal readonly record struct PageKey(string Key, StoreEntry? Entry);

/// <summary>The result of <see cref="ScanKeys"/>. A page may be empty although more follow.</summary>
/// <param name="Keys">In the scan's order. A key of the page's part of the range that is not listed is absent.</param>
/// <param name="Rest">The part of the range that follows the page; null after the last page.</param>
internal sealed record KeyPage(IReadOnlyList<PageKey> Keys, KeyRange? Rest) : StoreResult
{
    /// <summary>Whether each key has its own revisions, and the gateway allows reading them.</summary>
    public bool HasKeyRevisions { get; init; }
}
