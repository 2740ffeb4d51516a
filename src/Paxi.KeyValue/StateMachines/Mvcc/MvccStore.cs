using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The state of a store with revisions (MVCC). Every write goes through this class and belongs to the next revision
/// until <see cref="Commit"/>. At revision 0 it is a view of a store without revisions: it keeps only the keys and
/// their own revisions.
/// </summary>
internal sealed class MvccStore
{
    private readonly List<UndoEntry> _undo = [];
    private KeyRecords _undoRecords = new();
    private bool _isUndoable;

    /// <summary>
    /// The size of the keys written since <see cref="BeginUndoable"/>, with all their previous versions.
    /// </summary>
    private long _undoBytes;

    /// <summary>The first change of the next revision.</summary>
    private long _pending = 1;

    public MvccStore(StoredKeys keys, long revision, History history)
    {
        (Keys, Revision, History) = (keys, revision, history);
        Leases = new LeaseTable(Slots);
        RangeSnapshots = new RangeSnapshots(this);
    }

    public StoredKeys Keys { get; }

    /// <summary>Used only at revision 0.</summary>
    public KeyRevisions PerKey { get; init; } = new();

    /// <summary>The metadata of the keys, indexed by their numbers (see <c>KeyTable</c>).</summary>
    public Segments<KeySlot> Slots { get; } = new();

    public History History { get; }

    public LeaseTable Leases { get; }

    public RangeSnapshots RangeSnapshots { get; }

    /// <summary>The last committed revision.</summary>
    public long Revision { get; private set; }

    /// <summary>Whether the next revision has a write.</summary>
    public bool IsWritten => History.Changes.End > _pending;

    /// <summary>The bytes that count towards the store's size limit.</summary>
    public long Bytes => Keys.Bytes + ((long)Leases.Count * StoreLimits.LeaseBytes);

    /// <summary>The state of the key with that number, where -1 stands for an absent key.</summary>
    public KeyState StateOf(int number)
    {
        if (number < 0)
        {
            return default;
        }

        var metadata = Revision == 0 ? PerKey.Of(Keys.KeyOf(number), isPresent: true) : Slots.Read(number).Metadata;
        var versions = Keys.VersionsOf(number);
        return new KeyState(metadata, versions.Newest) { Array = versions.Ring?.Newest };
    }

    /// <summary>Creates the exception that rejects the current command.</summary>
    /// <remarks>Sessions store the text of a refusal, so it is replicated state and must not be reworded.</remarks>
    public InvalidCommandException Refusal(StoreFault fault, FormattableString line) =>
        StoreRefusals.Of(fault, FormattableString.Invariant(line), History.Oldest, Revision);

    /// <param name="number">The key's number, or -1 if it is absent.</param>
    /// <param name="value">The value. It must not point into the store's own memory.</param>
    /// <param name="lease">The ID of an existing lease, or 0.</param>
    public void Put(int number, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, int versionLimit)
    {
        BeforeChange(number, key);
        if (Revision == 0)
        {
            PerKey.Put(key, wasPresent: number >= 0, lease);
            Write(number, key, value, versionLimit);
            return;
        }

        var before = StateBeforeWrite(number);
        var metadata = new KeyMetadata(
            number < 0 ? Revision + 1 : before.Metadata.Create, Revision + 1, before.Metadata.Version + 1, lease);
        var earlier = LastChangeOf(number, key);
        var after = new KeyState(metadata, value) { Array = ChangeLog.IsLarge(value) ? value.ToArray() : null };
        var change = History.Changes.Append(Revision + 1, key, after, before, earlier);
        if (number < 0 && earlier != 0)
        {
            History.NoteDeleted(key, 0);
        }

        // The key is written before its slot, because that is when a captured snapshot saves the old slot.
        Note(Write(number, key, value, versionLimit, after.Array), metadata, change);
    }

    public void Delete(int number)
    {
        var key = Keys.KeyOf(number);
        BeforeChange(number, key);
        if (Revision == 0)
        {
            PerKey.Delete(key);
        }

        // A revision that exceeds the history's limit by itself will be compacted at once, so the rest of it is not
        // worth copying.
        if (Revision > 0 && (_isUndoable || History.Changes.BytesFrom(_pending) <= History.MaxBytes))
        {
            var before = StateBeforeWrite(number);
            History.AddDeleted(
                key, History.Changes.Append(Revision + 1, key, default, before, LastChangeOf(number, key)));
        }

        Keys.Remove(number);
        Note(number, default, 0);
    }

    /// <summary>Deletes the keys with these numbers in the given order. Key order is the fastest.</summary>
    public void Delete(ReadOnlySpan<int> numbers)
    {
        foreach (var number in numbers)
        {
            Delete(number);
            CheckUndoBytes();
        }
    }

    /// <exception cref="InvalidCommandException">The data saved for <see cref="Undo"/> is too large.</exception>
    public void CheckUndoBytes()
    {
        if (_undoBytes > StoreLimits.UndoBytes)
        {
            const long Limit = StoreLimits.UndoBytes;
            throw Refusal(StoreFault.TooLarge,
                $"a transaction overwrites and deletes at most {Limit} bytes of keys and their versions");
        }
    }

    /// <summary>Makes the following writes reversible with <see cref="Undo"/>.</summary>
    public void BeginUndoable() => _isUndoable = true;

    /// <summary>Commits the pending writes as a new revision. Without writes, the revision does not change.</summary>
    public void Commit()
    {
        if (_isUndoable)
        {
            EndUndoable();
        }

        RangeSnapshots.EndCommand(isCommitted: true);
        Revision += IsWritten ? 1 : 0;
        History.Trim(_pending);
        _pending = History.Changes.End;
    }

    /// <summary>Continues at a later revision, and compacts all before it. No write may be uncommitted.</summary>
    public void SkipTo(long revision)
    {
        if (revision < Revision || IsWritten)
        {
            throw new InvariantException("the revision skips only forward, and only between writes",
                $"it would go from {Revision} to {revision} with {History.Changes.End - _pending} uncommitted changes");
        }

        Revision = revision;
        History.Compact(revision);
    }

    /// <summary>Rolls back all writes since <see cref="BeginUndoable"/>.</summary>
    public void Undo()
    {
        for (var index = _undo.Count - 1; index >= 0; index--)
        {
            var (record, metadata, change) = _undo[index];
            var key = _undoRecords.KeyOf(record);
            var versions = _undoRecords.VersionsOf(record);
            var written = Keys.Find(key, out _);
            Keys.Replace(key, versions);
            var number = versions.IsAbsent ? written : Keys.Find(key, out _);
            if (number >= 0)
            {
                Note(number, metadata, versions.IsAbsent ? 0 : change);
            }

            History.NoteDeleted(key, versions.IsAbsent ? change : 0);
        }

        History.Changes.Truncate(_pending);
        RangeSnapshots.EndCommand(isCommitted: false);
        EndUndoable();
    }

    /// <summary>Sets the metadata of the key with that number, and attaches the key to its lease.</summary>
    public void Note(int number, in KeyMetadata metadata, long lastChange)
    {
        if (Revision > 0)
        {
            ref var slot = ref Slots[number];
            Leases.Move(number, slot.Written.Lease, metadata.Lease);
            (slot.Written, slot.LastChange) = (metadata, lastChange);
            if (metadata.Lease != 0)
            {
                Keys.CountIfLock(number, metadata.Lease);
            }
        }
    }

    /// <summary>Adds a change from a snapshot, after the snapshot's keys were added.</summary>
    public void Restore(in Change change)
    {
        var number = Keys.Find(change.Key, out _);
        var added = History.Changes.Append(change.Revision, change.Key, change.After, change.Before,
            LastChangeOf(number, change.Key));
        _pending = History.Changes.End;
        if (number >= 0)
        {
            Slots[number].LastChange = added;
        }
        else
        {
            History.NoteDeleted(change.Key, added);
        }
    }

    /// <summary>Sets a key with its metadata and records no change. The history must be discarded next.</summary>
    public void Restore(ReadOnlySpan<byte> key, in KeyState state)
    {
        var number = Keys.Find(key, out _);
        if (number < 0 && History.LastChangeOf(key) != 0)
        {
            History.NoteDeleted(key, 0);
        }

        Note(Write(number, key, state.Value, versionLimit: 1), state.Metadata, 0);
    }

    private KeyState StateBeforeWrite(int number)
    {
        // A transaction may write a key twice, so the key may already have the next revision.
        var state = StateOf(number);
        return state.Metadata.Create <= state.Metadata.Mod && state.Metadata.Mod <= Revision + 1
            ? state
            : throw new InvariantException("the revisions of a key never decrease",
                $"a key with {state.Metadata} would be written at revision {Revision + 1}");
    }

    private long LastChangeOf(int number, ReadOnlySpan<byte> key) =>
        number < 0 ? History.LastChangeOf(key) : Slots.Read(number).LastChange;

    private int Write(
        int number, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int versionLimit, byte[]? array = null)
    {
        if (number < 0)
        {
            return Keys.Add(key, value, array);
        }

        Keys.Add(number, value, versionLimit, array);
        return number;
    }

    private void BeforeChange(int number, ReadOnlySpan<byte> key)
    {
        RangeSnapshots.BeforeChange(number, key);
        if (!_isUndoable)
        {
            return;
        }

        var versions = number < 0 ? default : Keys.VersionsOf(number);
        var metadata = number < 0 ? default : Slots.Read(number).Written;
        var record = _undoRecords.Add(key, versions.Ring is { } ring ? new Versions(ring.Copy()) : versions);
        _undo.Add(new UndoEntry(record, metadata, LastChangeOf(number, key)));
        _undoBytes += key.Length + versions.Size;
    }

    private void EndUndoable()
    {
        if (_undo.Count > StoreLimits.Parts)
        {
            _undo.Clear();
            (_undo.Capacity, _undoRecords) = (StoreLimits.Parts, new KeyRecords());
        }

        foreach (var saved in _undo)
        {
            _undoRecords.Free(saved.Record);
        }

        _undo.Clear();
        (_isUndoable, _undoBytes) = (false, 0);
    }

    private readonly record struct UndoEntry(uint Record, KeyMetadata Metadata, long LastChange);
}
