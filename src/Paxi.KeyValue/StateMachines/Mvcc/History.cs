using System.Buffers.Binary;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The MVCC history: the changes since the oldest revision that is not compacted. Each change holds the key's previous
/// state and links to its previous change, so the past of a key is found from its last change. For a deleted key, the
/// last change is in <see cref="Deleted"/>.
/// </summary>
/// <param name="maxBytes">The size limit. Beyond it, the oldest revisions are compacted.</param>
internal sealed class History(long maxBytes, long oldest)
{
    /// <summary>How many compacted changes a command drops, in addition to as many as it added.</summary>
    private const int MaxDropsPerCommand = 16_384;

    /// <summary>
    /// Dropping a delete is slow and a batch may have thousands of commands, so each command drops only this many, or
    /// as many bytes as it added.
    /// </summary>
    private const int MaxDeletesPerCommand = 4;

    public ChangeLog Changes { get; private init; } = new();

    /// <summary>Keys that are absent, each with the number of its last change as its value.</summary>
    public StoredKeys Deleted { get; private set; } = new();

    public long MaxBytes { get; private set; } = maxBytes;

    /// <summary>
    /// The oldest revision whose changes are kept. It is the next revision if the last one alone exceeded the limit.
    /// </summary>
    public long Oldest { get; private set; } = oldest;

    /// <summary>
    /// Whether a client has ever compacted. Only then are the old versions before <see cref="Oldest"/> hidden. They
    /// have no revisions of their own, so those that the size limit has passed since cannot be distinguished.
    /// </summary>
    public bool HidesVersions { get; set; }

    /// <summary>Null if no version is hidden.</summary>
    public VisibleVersions? Visible => HidesVersions ? CountVersions : null;

    /// <summary>The history as it is now, for a snapshot, under the rules of <see cref="ChangeLog.View"/>.</summary>
    public History View() => new(MaxBytes, Oldest) { Changes = Changes.View(), HidesVersions = HidesVersions };

    /// <summary>The encoded changes of a <see cref="View"/>, with zeros in place of compacted values.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> ReadChanges() =>
        Changes.Read(HasCompactedBefore(Oldest) ? Changes.Find(Oldest + 1) : Changes.First);

    /// <summary>The last change of the key of that number in <see cref="Deleted"/>.</summary>
    public long LastChangeOf(int deleted) => BinaryPrimitives.ReadInt64LittleEndian(Deleted.VersionsOf(deleted).Newest);

    /// <summary>The last change of a key that is absent; 0 for none.</summary>
    public long LastChangeOf(ReadOnlySpan<byte> key) =>
        Deleted.Count > 0 && Deleted.Find(key, out _) is >= 0 and var number ? LastChangeOf(number) : 0;

    /// <summary>Records the change that has deleted a key.</summary>
    public void AddDeleted(ReadOnlySpan<byte> key, long change)
    {
        Span<byte> value = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(value, change);
        Deleted.Add(key, value);
    }

    /// <summary>Records the last change of an absent key. Pass 0 if the key has no change or is present.</summary>
    public void NoteDeleted(ReadOnlySpan<byte> key, long change)
    {
        Span<byte> packed = stackalloc byte[1 + sizeof(long)];
        packed[0] = sizeof(long);
        BinaryPrimitives.WriteInt64LittleEndian(packed[1..], change);
        Deleted.Replace(key, change == 0 ? default : new Versions(packed));
    }

    /// <summary>Follows a key's changes back from its last to the first after the revision; 0 if none.</summary>
    public long FirstAfter(long revision, long last)
    {
        var first = 0L;
        for (; last >= Changes.First && Changes.RevisionOf(last) > revision; last = Changes.EarlierThan(last))
        {
            first = last;
        }

        return first;
    }

    /// <summary>Whether a value that was overwritten or deleted at this revision has been compacted.</summary>
    public bool HasCompactedBefore(long revision) => Oldest > 1 && revision <= Oldest;

    /// <summary>How many of a key's newest versions are not compacted, given its last change.</summary>
    public int CountVersions(long last, int limit)
    {
        var count = 1;
        for (; count < limit && last >= Changes.First && !HasCompactedBefore(Changes.RevisionOf(last)); count++)
        {
            last = Changes.EarlierThan(last);
        }

        return count;
    }

    /// <summary>Compacts the revisions before the given one.</summary>
    public void Compact(long revision)
    {
        Changes.Forget(Changes.Find(revision));
        Oldest = revision;
    }

    /// <summary>Changes the size limit. It uses binary search, as it may compact millions of revisions.</summary>
    public void Resize(long bytes)
    {
        MaxBytes = bytes;
        var (low, high) = (Changes.First, Changes.End);
        while (low < high)
        {
            var middle = (low + high) >> 1;
            (low, high) = Changes.BytesFrom(middle) > bytes ? (middle + 1, high) : (low, middle);
        }

        if (low > Changes.First)
        {
            Compact(Changes.RevisionOf(low - 1) + 1);
        }
    }

    /// <summary>Enforces the size limit, and frees some of the compacted changes.</summary>
    /// <param name="first">The first change that came since the last call.</param>
    public void Trim(long first)
    {
        var (added, addedBytes) = (Changes.End - first, Changes.BytesFrom(first));
        while (Changes.Bytes > MaxBytes)
        {
            Oldest = Changes.RevisionOf(Changes.First) + 1;
            var next = Changes.First + 1;
            Changes.Forget(next == Changes.End || Changes.RevisionOf(next) >= Oldest ? next : Changes.Find(Oldest));
        }

        if (Changes.FirstRetained < Changes.First)
        {
            Drop(Math.Min(Changes.First, Changes.FirstRetained + MaxDropsPerCommand + added), addedBytes);
        }
    }

    /// <summary>
    /// Drops changes up to the given one, or until enough deletes and the given number of bytes are dropped.
    /// </summary>
    private void Drop(long end, long bytes)
    {
        if (Changes.First == Changes.End && Deleted.Count > MaxDeletesPerCommand)
        {
            Deleted = new StoredKeys();
        }

        var (deletes, left) = (0, Changes.BytesFrom(Changes.FirstRetained) - bytes);
        for (var number = Changes.FirstRetained; number < end && Deleted.Count > 0; number++)
        {
            if (Changes.GrowthBy(number) >= 0)
            {
                continue;
            }

            if (deletes++ >= MaxDeletesPerCommand && Changes.BytesFrom(number) <= left)
            {
                end = number;
            }
            else if (Deleted.Find(Changes[number].Key, out _) is >= 0 and var deleted
                && LastChangeOf(deleted) == number)
            {
                Deleted.Remove(deleted);
            }
        }

        Changes.Drop(end);
    }
}
