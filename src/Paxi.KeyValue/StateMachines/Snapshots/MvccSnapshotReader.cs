using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Reads the items of an <see cref="MvccSnapshot"/> that follow its mark.</summary>
internal sealed class MvccSnapshotReader(int maxVersions, EntryLimits limits)
{
    /// <summary>A limit far above any real revision or count, and low enough that sums cannot overflow.</summary>
    private const long MaxNumber = 1L << 59;
    private const long MaxClock = 1L << 62;

    private readonly VersionsReader _versions = new(maxVersions);

    /// <summary>The key whose metadata was read and whose versions are being read. Otherwise empty.</summary>
    private readonly WireWriter _key = new(KeyValueLimits.MaxLargeKeyBytes);
    private KeyMetadata _metadata;
    private MvccStore? _store;

    /// <summary>How many leases and keys are left, or null before their count is read.</summary>
    private long? _leasesLeft;
    private long? _keysLeft;
    private long _changesLeft;

    private long? _lastLease;
    private int _lastKey = -1;
    private long _lastRevision;

    public bool IsComplete => _keysLeft == 0 && _changesLeft == 0;

    public MvccStore Store => _store!;

    /// <summary>Reads the next item. Returns false if it has not arrived completely.</summary>
    /// <exception cref="WireFormatException">The item is malformed.</exception>
    public bool TryItem(PartReader reader)
    {
        var start = reader.Position;
        if (_key.Length > 0)
        {
            return TryVersions(reader);
        }

        var isRead = this switch
        {
            { _store: null } => TryHead(reader),
            { _leasesLeft: null } => TryCount(reader, out _leasesLeft),
            { _leasesLeft: > 0 } => TryLease(reader),
            { _keysLeft: null } => TryCount(reader, out _keysLeft),
            { _keysLeft: > 0 } => TryKey(reader),
            _ => TryChange(reader),
        };
        reader.Position = isRead ? reader.Position : start;
        return isRead;
    }

    private static bool TryCount(PartReader reader, out long? count)
    {
        count = reader.TryVarInt(out var number) ? number : null;
        return count is not null;
    }

    private static void Require(bool holds, string rule)
    {
        if (!holds)
        {
            throw new WireFormatException($"in a snapshot of the store {rule}");
        }
    }

    private bool IsKey(ReadOnlySpan<byte> key) => !key.IsEmpty && limits.AllowsBytesOf(key);

    private static bool IsValidAt(in KeyMetadata metadata, long revision) =>
        metadata.Create >= 1 && metadata.Create <= metadata.Mod && metadata.Mod <= revision
        && metadata.Version is >= 1 and <= MaxNumber;

    private bool TryHead(PartReader reader)
    {
        var start = reader.Position;
        if (!reader.TryVarInt(out var form))
        {
            return false;
        }

        if (form != MvccSnapshot.Form)
        {
            throw new WireFormatException(
                $"a snapshot of the store has form {form}; this version knows up to {RetentionSnapshot.Form}");
        }

        var hidesVersions = reader.Position - start == MvccSnapshot.PaddedForm.Length;
        if (!(reader.TryVarInt(out var revision) && reader.TryVarInt(out var oldest)
            && reader.TryVarInt(out var historyBytes)
            && reader.TryVarInt(out var tick) && reader.TryVarInt(out var clock) && reader.TryVarInt(out var idCounter)
            && reader.TryVarInt(out _changesLeft)))
        {
            return false;
        }

        const string InRange = "the numbers of the head are within their ranges";
        Require(revision is >= 1 and <= MaxNumber, InRange);
        Require(oldest >= 1 && oldest <= revision + 1, InRange);
        Require(historyBytes <= StoreLimits.MaxHistoryBytes, InRange);
        Require(tick <= MaxNumber, InRange);
        Require(clock <= MaxClock, InRange);
        Require(idCounter <= MaxNumber, InRange);
        _store = new MvccStore(new StoredKeys(), revision, new History(historyBytes, oldest));
        _store.History.HidesVersions = hidesVersions;
        (_store.Leases.LastTick, _store.Leases.Clock, _store.Leases.IdCounter) = (tick, clock, idCounter);
        _lastRevision = Math.Max(oldest, 2);
        return true;
    }

    private bool TryLease(PartReader reader)
    {
        if (!(reader.TryBytes(sizeof(long), out var key) && reader.TryByte(out var versions)
            && reader.TryBytes(2 * sizeof(long), out var value)))
        {
            return false;
        }

        Require(
            key.Length == sizeof(long) && versions == 1 && value.Length == 2 * sizeof(long),
            "a lease is an id and two times");
        var lease = LeaseTable.Read(key, value);
        Require(lease.Id != 0 && !(lease.Id <= _lastLease), "the ids of the leases ascend");
        Require(
            lease.TimeToLive >= StoreLimits.MinTimeToLive.Ticks && lease.TimeToLive <= StoreLimits.MaxTimeToLive.Ticks
                && lease.Deadline >= 0
                && lease.Deadline <= Store.Leases.Clock + StoreLimits.MaxTickCredit.Ticks + lease.TimeToLive,
            "the times of a lease are within their ranges");
        Store.Leases.Add(lease);
        _lastLease = lease.Id;
        _leasesLeft--;
        return true;
    }

    private bool TryKey(PartReader reader)
    {
        if (!(reader.TryBytes(KeyValueLimits.MaxLargeKeyBytes, out var key) && reader.TryVarInt(out var create)
            && reader.TryVarInt(out var mod) && reader.TryVarInt(out var version) && reader.TryVarUInt(out var lease)))
        {
            return false;
        }

        _metadata = new KeyMetadata(create, mod, version, (long)lease);
        Require(IsKey(key) && (_lastKey < 0 || key.SequenceCompareTo(Store.Keys.KeyOf(_lastKey)) > 0),
            "the keys are UTF-8 and ascend");
        Require(IsValidAt(_metadata, Store.Revision), "the revisions of a key are in order");
        Require(lease == 0 || Store.Leases.Find(_metadata.Lease) >= 0, "the lease of a key is there");
        _key.Raw(key);
        return true;
    }

    private bool TryVersions(PartReader reader)
    {
        if (!_versions.TryRead(reader))
        {
            return false;
        }

        _lastKey = Store.Keys.Add(_key.WrittenSpan, _versions.Versions);
        if (_metadata != KeyMetadata.First)
        {
            Store.Note(_lastKey, _metadata, 0);
        }

        _key.Clear();
        _keysLeft--;
        return true;
    }

    private bool TryChange(PartReader reader)
    {
        if (!reader.TryBytes(Change.MaxBytes, out var bytes))
        {
            return false;
        }

        var change = new Change(bytes);
        var (revision, after, before) = (change.Revision, change.After.Metadata, change.Before.Metadata);
        Require(IsKey(change.Key) && revision >= _lastRevision && revision <= Store.Revision,
            "the changes are of keys, and in order");
        Require((after.Version == 0 ? before.Version > 0 : IsValidAt(after, revision))
            && (before.Version == 0 || IsValidAt(before, revision)),
            "the revisions of a change are in order");
        Store.Restore(change);
        Require(Store.History.Changes.Bytes <= Store.History.MaxBytes, "the history is within its bound");
        _lastRevision = revision;
        _changesLeft--;
        return true;
    }
}
