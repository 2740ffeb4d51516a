using System.Buffers;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The multi-version key-value store. Each write creates a version. A delete removes the key with all its versions, so
/// its history restarts with the next write (only revisions outlive a delete). The store keeps the newest
/// <see cref="MaxVersions"/> versions of each key, up to <see cref="MaxHistoryBytes"/> in total. The newest version is
/// always kept.
/// <para>
/// A transaction executes its commands atomically and in order. Each command sees the writes of the earlier ones and
/// has its own result. A compare-and-set that does not match reports this, and the other commands are still executed. A
/// transaction has no effect if it is malformed, if its results would exceed <see cref="MaxTransactionBytes"/>, or if
/// the store is full.
/// </para>
/// <code>
/// result             := get | write | swap | history | transaction, by the command
/// get, write         := optional             (what was there before)
/// swap               := 0 | 1 (it wrote), optional
/// history            := versions
/// versions           := count varint, value{count}, the newest first
/// transaction        := (get | write | swap){as many as commands}
/// optional           := 0 (absent) | 1 value | 2 (not known; by protocols without an order)
/// value              := length varint, byte{length}
/// </code>
/// Commands are as in <see cref="KeyValueReader"/>; those of <see cref="Store.StoreCommand"/> are in
/// docs/concepts/store.md.
/// </summary>
public sealed partial class KeyValueStore : IBuiltInStore
{
    /// <summary>The size of a key, in bytes of UTF-8, that every protocol accepts.</summary>
    public const int MaxKeyBytes = KeyValueLimits.MaxKeyBytes;

    /// <summary>The size of a value, in bytes, that every protocol accepts.</summary>
    public const int MaxValueBytes = KeyValueLimits.MaxValueBytes;

    /// <summary>
    /// The maximum size of a key, in bytes. A key above <see cref="MaxKeyBytes"/> needs a protocol with a
    /// total order.
    /// </summary>
    public const int MaxLargeKeyBytes = KeyValueLimits.MaxLargeKeyBytes;

    /// <summary>
    /// The maximum size of a value, in bytes. A value above <see cref="MaxValueBytes"/> needs a protocol with a total
    /// order.
    /// </summary>
    public const int MaxLargeValueBytes = KeyValueLimits.MaxLargeValueBytes;

    /// <summary>The default number of versions that are kept of each key.</summary>
    public const int DefaultMaxVersions = 16;

    /// <summary>The maximum number of commands in a transaction.</summary>
    public const int MaxTransactionCommands = KeyValueLimits.MaxTransactionCommands;

    /// <summary>
    /// The maximum size in bytes of a transaction, and of its results. Each must fit in a network frame.
    /// </summary>
    public const int MaxTransactionBytes = KeyValueLimits.MaxTransactionBytes;

    /// <summary>The maximum total size in bytes of one key's versions. A history must fit in a network frame.</summary>
    public const int MaxHistoryBytes = KeyValueLimits.MaxHistoryBytes;

    /// <summary>The default of <see cref="MaxContentBytes"/>.</summary>
    public const long DefaultMaxContentBytes = 8L << 30;

    private readonly ArrayBufferWriter<byte> _results = new();
    private readonly List<(byte[] Key, byte[] Packed, KeyVersions? Ring)> _undo = [];
    private readonly int _configuredVersions;
    private StoredKeys _keys = new();

    /// <summary>Unlimited if each object is ordered separately.</summary>
    private long _maxContentBytes = DefaultMaxContentBytes;

    /// <param name="maxVersions">
    /// How many versions of a key are kept, at least 1. It must be the same on every replica.
    /// </param>
    public KeyValueStore(int maxVersions = DefaultMaxVersions)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxVersions, 1);
        _configuredVersions = maxVersions;
        KeyRetention = new KeyRetentionExecutor(maxVersions);
    }

    /// <summary>How many versions of a key are kept, at most. <see cref="Store.SetRetention"/> changes it.</summary>
    public int MaxVersions => Retention.MaxVersions ?? _configuredVersions;

    /// <summary>
    /// The size limit in bytes of all keys and versions, including their length prefixes. It must be the same on every
    /// replica. A write that would exceed it first drops the key's older versions, and is rejected if that is not
    /// enough. A write that does not grow the store always succeeds. The limit does not apply if each object is ordered
    /// separately (<see cref="IObjectStateMachine.OrderEachObject"/>).
    /// </summary>
    public long MaxContentBytes
    {
        get => _maxContentBytes;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 0);
            _maxContentBytes = value;
        }
    }

    /// <summary>
    /// The size in bytes of all keys and versions, including their length prefixes, plus 128 for each lease. It depends
    /// only on the replicated state.
    /// </summary>
    public long ContentBytes => _mvcc is null ? _keys.Bytes : _mvcc.Bytes;

    /// <summary>
    /// <see cref="ContentBytes"/> plus, where each object has its own order, the bytes of the objects' sessions,
    /// their revisions and the copies that the protocol keeps. It differs between replicas, so no command's effect may
    /// depend on it.
    /// </summary>
    public long HeldBytes => ContentBytes + ObjectBytes + _keyRevisions.Bytes;

    /// <summary>The part of <see cref="HeldBytes"/> that <c>ReplicatedObjects</c> counts.</summary>
    internal long ObjectBytes { get; set; }

    /// <summary>The memory that locks take. A lease without keys counts, because a lock begins with one.</summary>
    internal long LockBytes => _keys.LockBytes + ((_mvcc?.Leases.EmptyCount ?? 0L) * StoreLimits.LeaseBytes);

    /// <inheritdoc cref="StoredKeys.OldVersionBytes"/>
    internal long OldVersionBytes => _keys.OldVersionBytes;

    /// <summary>The number of keys.</summary>
    public int Count => _keys.Count;

    /// <inheritdoc/>
    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var code = StoreBodies.CodeOf(command);
        if (code is StoreCode.Large or StoreCode.Extended)
        {
            ExecuteLarge(command, result);
        }
        else if (code == StoreCode.Keyed || !_keyRevisions.IsEmpty)
        {
            ExecuteWithKeyRevisions(code, command, result);
        }
        else if (_mvcc is null && code == StoreCode.None)
        {
            ExecutePlain(command, result);
        }
        else
        {
            ExecuteMvcc(code, command, result);
        }

        ReportRetention();
        ReportLocks();
    }

    /// <inheritdoc/>
    public bool IsReadOnly(ReadOnlySpan<byte> command)
    {
        command = StoreBodies.Unwrapped(command);
        if (command.IsEmpty || (KeyValueOperation)command[0] != KeyValueOperation.Transaction)
        {
            return !command.IsEmpty && (IsRead((KeyValueOperation)command[0]) || StoreBodies.IsReadOnly(command));
        }

        return KeyValueReader.OnlyReads(command);
    }

    /// <summary>
    /// True if one command writes a key that the other reads or writes. A malformed command conflicts with everything.
    /// </summary>
    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        try
        {
            if (SingleKeys.IsAdmitted(left) || SingleKeys.IsAdmitted(right))
            {
                var others = SingleKeys.Of(right);
                return SingleKeys.Of(left)
                    .Any(key => others.TryGetValue(key.Key, out var writes) && (writes || key.Value));
            }

            for (var one = new KeyValueReader(left); one.Next();)
            {
                for (var other = new KeyValueReader(right); other.Next();)
                {
                    if (!(IsRead(one.Operation) && IsRead(other.Operation)) && one.Key.SequenceEqual(other.Key))
                    {
                        return true;
                    }
                }
            }

            return false;
        }
        catch (InvalidCommandException)
        {
            return true;
        }
    }

    /// <inheritdoc cref="IObjectStateMachine.TryOverwrite"/>
    public bool TryOverwrite(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        if (command.IsEmpty || (KeyValueOperation)command[0] is not (KeyValueOperation.Set or KeyValueOperation.Delete))
        {
            return false;
        }

        new KeyValueReader(command).Validate();
        result.WriteByte(KeyValueCodec.NotKnown);
        return true;
    }

    /// <inheritdoc cref="IObjectStateMachine.Removes"/>
    public bool Removes(ReadOnlySpan<byte> command) =>
        !command.IsEmpty && (KeyValueOperation)command[0] == KeyValueOperation.Delete;

    /// <summary>
    /// How many versions the key may have after the next write. It is 1 if there is no room to keep an older version,
    /// and 0 if there is no room for the write at all.
    /// </summary>
    internal int VersionsWithRoom(int keyBytes, int valueBytes, in Versions before)
    {
        var added = BufferWriting.SizeOfBytes(valueBytes) + (before.IsAbsent ? BufferWriting.SizeOfBytes(keyBytes) : 0);
        var room = _maxContentBytes - ContentBytes;
        if (added <= room && Retention.HasRoomFor(in before, _keys))
        {
            return _versionLimit.Count ?? MaxVersions;
        }

        // The write replaces all versions. If that does not grow the store, it is allowed even above the limit.
        return added - before.Size <= Math.Max(room, 0) ? 1 : 0;
    }

    private static bool IsRead(KeyValueOperation operation) =>
        operation is KeyValueOperation.Get or KeyValueOperation.History;

    private void ExecuteLarge(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var (limits, code) = (EntryLimits.Of(command), StoreBodies.CodeInLarge(command));
        if (_hasNoOrder || !limits.Wraps(code))
        {
            throw StoreRefusals.Unknown(limits.Wrapper);
        }

        if (_mvcc is null && code == StoreCode.None)
        {
            ExecutePlain(command, result);
        }
        else
        {
            ExecuteMvcc(code, command, result);
        }

        // Snapshots then record the level, so that a replica without that level rejects their format.
        var level = StoreCommandTable.Of(limits.Wrapper).Level;
        if (Retention.Level < level && !StoreBodies.IsReadOnly(command))
        {
            Retention.Level = level;
        }
    }

    private void ExecutePlain(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
    {
        var reader = new KeyValueReader(command);
        if (reader.IsTransaction)
        {
            reader.Validate();
            ExecuteTransaction(new KeyValueReader(command), result);
            return;
        }

        // The second call checks for trailing bytes before the command takes effect.
        reader.Next();
        reader.Next();
        ExecuteSingle(in reader, result);
    }

    private void ExecuteSingle(in KeyValueReader command, IBufferWriter<byte> result)
    {
        var number = _keys.Find(command.Key, out var before);
        switch (command.Operation)
        {
            case KeyValueOperation.Get:
                WriteNewest(result, in before);
                break;
            case KeyValueOperation.Set:
                var versionLimit = RequireVersionLimit(in command, in before);
                WriteNewest(result, in before);
                Put(in command, number, versionLimit);
                break;
            case KeyValueOperation.Delete:
                WriteNewest(result, in before);
                if (number >= 0 && _mvcc is not null)
                {
                    _mvcc.Delete(number);
                }
                else if (number >= 0)
                {
                    _keyRevisions.Delete(command.Key);
                    _keys.Remove(number);
                }

                break;
            case KeyValueOperation.CompareAndSet:
                CompareAndSet(in command, number, in before, result);
                break;
            case KeyValueOperation.History when number >= 0 && _mvcc is { History.HidesVersions: true }:
                // Compacted versions stay in the state, which must be the same in every release.
                var count = _mvcc.History.CountVersions(_mvcc.Slots.Read(number).LastChange, MaxVersions);
                before.Take(count).Write(result);
                break;
            default:
                before.Write(result);
                break;
        }
    }

    private void CompareAndSet(in KeyValueReader command, int number, in Versions before, IBufferWriter<byte> result)
    {
        var matches = command.ExpectsValue
            ? !before.IsAbsent && command.Expected.SequenceEqual(before.Newest)
            : before.IsAbsent;
        var versionLimit = matches ? RequireVersionLimit(in command, in before) : 0;
        result.WriteByte(matches ? (byte)1 : (byte)0);
        WriteNewest(result, in before);
        if (matches)
        {
            Put(in command, number, versionLimit);
        }
    }

    private void Put(in KeyValueReader command, int number, int versionLimit)
    {
        if (_mvcc is not null)
        {
            _mvcc.Put(number, command.Key, command.Value, 0, versionLimit);
            return;
        }

        _keyRevisions.Put(command.Key, wasPresent: number >= 0, lease: 0);
        if (number < 0)
        {
            _keys.Add(command.Key, command.Value);
        }
        else
        {
            _keys.Add(number, command.Value, versionLimit);
        }
    }

    /// <exception cref="InvalidCommandException">There is no room.</exception>
    private int RequireVersionLimit(in KeyValueReader command, in Versions before) =>
        VersionsWithRoom(command.Key.Length, command.Value.Length, in before) is > 0 and var limit
            ? limit
            : throw new InvalidCommandException(KeyValueLimits.Content(_maxContentBytes));

    /// <summary>
    /// Executes a transaction that was already validated. It is rolled back if its results are too large or the store
    /// is full.
    /// </summary>
    private void ExecuteTransaction(KeyValueReader reader, IBufferWriter<byte> result)
    {
        _results.ResetWrittenCount();
        _undo.Clear();
        _mvcc?.BeginUndoable();
        try
        {
            while (reader.Next())
            {
                if (_mvcc is null && !IsRead(reader.Operation))
                {
                    SaveForUndo(reader.Key);
                }

                ExecuteSingle(in reader, _results);
                if (_results.WrittenCount > MaxTransactionBytes)
                {
                    throw new InvalidCommandException(KeyValueLimits.ResultBytes());
                }
            }
        }
        catch (InvalidCommandException)
        {
            _mvcc?.Undo();
            Undo();
            throw;
        }

        _undo.Clear();
        result.Write(_results.WrittenSpan);
    }

    private void SaveForUndo(ReadOnlySpan<byte> key)
    {
        _keys.Find(key, out var before);
        _undo.Add((key.ToArray(), before.Packed.ToArray(), before.Ring?.Copy()));
    }

    private void Undo()
    {
        for (var index = _undo.Count - 1; index >= 0; index--)
        {
            var (key, packed, ring) = _undo[index];
            _keys.Replace(key, ring is null ? new Versions(packed) : new Versions(ring));
        }

        _undo.Clear();
    }

    private static void WriteNewest(IBufferWriter<byte> writer, in Versions versions)
    {
        if (versions.IsAbsent)
        {
            writer.WriteByte(0);
            return;
        }

        writer.WriteByte(1);
        writer.WriteBytes(versions.Newest);
    }
}
