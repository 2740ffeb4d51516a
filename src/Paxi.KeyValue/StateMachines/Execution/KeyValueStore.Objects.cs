using System.Buffers;
using System.Text.Unicode;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

// The part of the store for protocols with one log per object. Each key is an object, with this state:
//
//   object := the header of KeyRevisions if the key has revisions; versions, as in the snapshot, if it has a value
public sealed partial class KeyValueStore : IObjectStateMachine
{
    private KeyRevisions _keyRevisions = new();

    /// <summary>The limit of the command that is being executed.</summary>
    private VersionLimit _versionLimit;
    private bool _hasSeenVersionLimit;

    internal KeyRetentionExecutor KeyRetention { get; }

    /// <summary>Called before a command that may leave its keys fewer versions than are configured.</summary>
    internal Action? DroppingVersions { get; set; }

    /// <inheritdoc/>
    public void ListObjects(ReadOnlySpan<byte> command, ICollection<ObjectKey> objects)
    {
        if (SingleKeys.IsAdmitted(command))
        {
            foreach (var key in SingleKeys.Of(command).Keys)
            {
                objects.Add(key);
            }

            return;
        }

        var reader = new KeyValueReader(command);
        if (!reader.IsTransaction)
        {
            // The second call checks that nothing follows.
            reader.Next();
            var key = new ObjectKey(reader.Key);
            reader.Next();
            objects.Add(key);
            return;
        }

        var keys = new SortedSet<ObjectKey>();
        while (reader.Next())
        {
            keys.Add(new ObjectKey(reader.Key));
        }

        foreach (var key in keys)
        {
            objects.Add(key);
        }
    }

    /// <inheritdoc/>
    public bool TouchesAll(ReadOnlySpan<byte> command) =>
        StoreBodies.CodeOf(command) is not (StoreCode.None or StoreCode.MarkedConditional or StoreCode.Keyed);

    /// <inheritdoc/>
    public void WriteObject(ObjectKey key, IBufferWriter<byte> state)
    {
        if (key == SingleKeys.RetentionObject)
        {
            KeyRetention.Limits.Write(state);
            return;
        }

        var isPresent = _keys.Find(key.Span, out var versions) >= 0;
        _keyRevisions.WriteHeader(key.Span, isPresent, state);
        if (isPresent)
        {
            versions.Write(state);
        }
    }

    /// <inheritdoc/>
    public void ReadObject(ObjectKey key, ReadOnlyMemory<byte> state)
    {
        if (_mvcc is not null)
        {
            throw new InvalidOperationException("a store with revisions is restored as a whole, not key by key");
        }

        if (key == SingleKeys.RetentionObject)
        {
            KeyRetention.Limits = KeyRetentionLimits.Read(state);
            ReportRetention();
            return;
        }

        if (key.Length > MaxKeyBytes || !Utf8.IsValid(key.Span))
        {
            // No command of the store can name such a key, so the object is always absent.
            if (!state.IsEmpty)
            {
                throw new WireFormatException("an object of the store is a key: UTF-8 within the limit");
            }

            return;
        }

        var record = KeyRevisions.ReadHeader(state, out var versions);
        _keys.Replace(key.Span, versions.IsEmpty ? default : ReadVersions(versions));
        _keyRevisions.Replace(key.Bytes, record);
        ReportRetention();
    }

    /// <summary>The metadata of a key where each key has its own log; see <see cref="KeyRevisions.Of"/>.</summary>
    internal KeyMetadata RevisionOf(ObjectKey key) => _keyRevisions.Of(key.Span, _keys.Find(key.Span, out _) >= 0);

    /// <summary>Raises a key's revision and a lock's fencing token above those of writes lost in a zone.</summary>
    internal void RaiseToFloors(ObjectKey key, ZoneLoss loss)
    {
        var (record, number) = (RecordOf(key), _keys.Find(key.Span, out var versions));
        if (number >= 0 && LockWrites.IsStateKey(key.Span)
            && LockRecord.Parse(versions.Newest.ToArray()) is { } last)
        {
            // Nobody could renew the lock while the zone was being removed.
            var left = Math.Ceiling((last.TimeToLive - loss.ClosedFor).TotalMilliseconds);
            var next = loss.KeepsHeldLocks && last.IsHeld && left > 0
                ? last.Above(loss.FenceFloor) with { TimeToLive = TimeSpan.FromMilliseconds((long)left) }
                : LockRecord.AtFloor(Math.Max(last.Fence, loss.FenceFloor));
            _keys.Add(number, next.ToBytes(), 1);
        }

        if (record.Metadata.Mod < loss.RevisionFloor && (number >= 0 || record.Metadata.Mod > 0))
        {
            var metadata = record.Metadata.Mod > 0 ? record.Metadata : new KeyMetadata(loss.RevisionFloor, 0, 1, 0);
            _keyRevisions.Replace(
                key.Bytes, record with { Metadata = metadata with { Mod = loss.RevisionFloor }, BeforeUpdates = 0 });
        }
    }

    /// <summary>The key's versions, which are valid until the next command.</summary>
    internal Versions VersionsOf(ObjectKey key) => _keys.Find(key.Span, out var versions) >= 0 ? versions : default;

    /// <inheritdoc cref="KeyRevisions.LastFloor"/>
    internal long LastRevisionFloor => _keyRevisions.LastFloor;

    /// <inheritdoc cref="KeyRevisions.Changes"/>
    internal long ExecutedChanges => _keyRevisions.Changes;

    /// <inheritdoc cref="KeyRevisions.RecordOf"/>
    internal KeyRecord RecordOf(ObjectKey key) => _keyRevisions.RecordOf(key.Span);

    /// <summary>Copies of all keys. Enumerate them before the next command.</summary>
    internal IEnumerable<ObjectKey> Keys() => Keys(KeyRange.All);

    /// <summary>Sorted copies of the keys of a multi-key range. Enumerate them before the next command.</summary>
    internal IEnumerable<ObjectKey> Keys(KeyRange range, bool descends = false)
    {
        var walk = _keys.Between(range.Start.Span, range.End.Span, range.IsEndless);
        while (walk.TryNext(descends, out var number))
        {
            yield return new ObjectKey(_keys.KeyOf(number));
        }
    }

    /// <summary>The keys of a scan in its order, with the deleted ones if it wants them.</summary>
    internal IEnumerable<ObjectKey> Keys(ScanKeys scan)
    {
        using var deleted = (scan.WantsDeleted ? _keyRevisions.DeletedFrom(scan.Range.Start.ToArray()) : [])
            .TakeWhile(key => scan.Range.Contains(key)).Select(static key => new ObjectKey(key)).GetEnumerator();
        using var present = Keys(scan.Range, scan.Descending).GetEnumerator();
        var (hasDeleted, hasPresent) = (deleted.MoveNext(), present.MoveNext());
        while (hasDeleted || hasPresent)
        {
            if (hasDeleted && (!hasPresent || deleted.Current < present.Current))
            {
                yield return deleted.Current;
                hasDeleted = deleted.MoveNext();
            }
            else
            {
                yield return present.Current;
                hasPresent = present.MoveNext();
            }
        }
    }

    /// <summary>Encodes a key's metadata and value for a scan, or nothing if the scan omits the key.</summary>
    internal void WriteEntry(ObjectKey key, ScanKeys scan, WireWriter writer)
    {
        if (_keys.Find(key.Span, out var versions) >= 0)
        {
            _keyRevisions.Of(key.Span, true).Write(writer);
            writer.Bytes(scan.KeysOnly && !LockWrites.IsStateKey(key.Span) ? [] : versions.Newest);
        }
        else if (scan.WantsDeleted && RecordOf(key).Metadata is { Mod: > 0 } deleted)
        {
            deleted.Write(writer);
            writer.Bytes([]);
        }
    }

    /// <summary>A copy of the value of a key that is present, and its lease or 0.</summary>
    internal (byte[] Value, long Lease) Newest(ObjectKey key)
    {
        var number = _keys.Find(key.Span, out var versions);
        return (versions.Newest.ToArray(), _mvcc?.StateOf(number).Metadata.Lease ?? RecordOf(key).Metadata.Lease);
    }

    /// <summary>The revision in which a key that is present was created; 0 without a total order.</summary>
    internal long CreateRevisionOf(ReadOnlySpan<byte> key) =>
        _mvcc?.StateOf(_keys.Find(key, out _)).Metadata.Create ?? 0;

    /// <summary>The time to live that a lease was granted; zero if there is no such lease.</summary>
    internal TimeSpan TimeToLiveOf(long lease)
    {
        if (_mvcc is null)
        {
            return KeyLeases.TimeToLiveOf(lease);
        }

        var number = _mvcc.Leases.Find(lease);
        return TimeSpan.FromTicks(number < 0 ? 0 : _mvcc.Leases[number].TimeToLive);
    }

    /// <inheritdoc/>
    public void OrderEachObject() => (_maxContentBytes, _hasNoOrder) = (long.MaxValue, true);

    private Versions ReadVersions(ReadOnlyMemory<byte> state)
    {
        var reader = new PartReader();

        // A write's own limit may be above the configured one.
        var versions = new VersionsReader(Math.Max(MaxVersions, StoreLimits.MaxVersions));
        reader.Begin(state);
        if (!versions.TryRead(reader) || reader.Unread > 0)
        {
            throw new WireFormatException(
                "an object of the store is as many versions as it says, and nothing behind them");
        }

        return versions.Versions;
    }

    private void ExecuteWithKeyRevisions(StoreCode code, ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (_mvcc is not null)
        {
            throw StoreRefusals.Unknown(code);
        }

        var isDone = false;
        _keyRevisions.SeesEveryCommand = _hasNoOrder;
        _keyRevisions.StartsCounting = code == StoreCode.Keyed;
        _keyRevisions.HasStrictLeases = StoreBodies.HasStrictLeases(command);
        _keyRevisions.Floor = StoreBodies.RevisionFloorOf(command);
        (_keyRevisions.CreationFloor, var fenceFloor) = StoreBodies.CreationFloorsOf(command);
        try
        {
            var inner = StoreBodies.Unwrapped(command);
            _versionLimit = StoreBodies.VersionLimitOf(command);
            if (_versionLimit != default || StoreBodies.CodeOf(inner) == StoreCode.TrimVersions)
            {
                _hasSeenVersionLimit |= code == StoreCode.Keyed;
                DroppingVersions?.Invoke();
            }

            if (StoreBodies.CodeOf(inner) == StoreCode.None)
            {
                ExecutePlain(command, result);
            }
            else if (code == StoreCode.Keyed)
            {
                ExecuteOnKeys(Read(inner), fenceFloor, result);
            }
            else
            {
                ExecuteMvcc(code, command, result);
            }

            isDone = true;
        }
        finally
        {
            _keyRevisions.EndCommand(isDone);
            _versionLimit = default;
        }
    }

    private void ExecuteOnKeys(StoreCommand command, long fenceFloor, IBufferWriter<byte> result)
    {
        if (KeyRetention.TryExecute(command, _keys, result))
        {
            return;
        }

        var keys = SingleKeys.WithRevisions(command)?.Keys
            ?? throw StoreRefusals.Of(StoreFault.NoOrder, SingleKeys.RuleWithRevisions);

        // Existing keys get a revision first. Otherwise a condition on revision 0 (absent) would hold for them.
        foreach (var key in StoreBodies.IsReadOnly(command) ? Enumerable.Empty<ObjectKey>() : keys)
        {
            if (_keys.Find(key.Span, out _) >= 0)
            {
                _keyRevisions.Start(key.Span);
            }
        }

        ObjectKey? onlyKey = keys.Count == 1 ? keys.First() : null;
        if (onlyKey is not { } name || FenceFloor.RecordBefore(command, fenceFloor) is not { } record
            || _keys.Find(name.Span, out _) >= 0)
        {
            Executor.Execute(command, result, onlyKey);
            return;
        }

        _keyRevisions.Put(name.Span, wasPresent: false, lease: 0);
        _keys.Add(name.Span, record);
        try
        {
            Executor.Execute(command, result, onlyKey);
        }
        catch (InvalidCommandException)
        {
            _keys.Replace(name.Span, default);
            throw;
        }
    }
}
