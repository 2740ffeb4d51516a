using System.Buffers;
using System.Runtime.InteropServices;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

// A key that was last written before revisions were enabled shows revision 0, until a transaction or GetEntryAsync
// gives it revision 1.

/// <summary>The metadata of a key that has its own revisions (<see cref="KeyRevisions"/>).</summary>
/// <param name="Renewals">How often its lease was renewed since the put that started it.</param>
/// <param name="BeforeUpdates">
/// For a key with a lease: its revision before the latest writes that kept its deadline, or 0 if there are none.
/// </param>
internal readonly record struct KeyRecord(KeyMetadata Metadata, long Renewals = 0, long BeforeUpdates = 0)
{
    /// <summary>The revision of the last write that started the time to live.</summary>
    public long LeaseRevision => BeforeUpdates > 0 ? BeforeUpdates : Metadata.Mod;
}

/// <summary>
/// The revision of each key, in protocols where each key has its own log, and so there is no global revision. A key has
/// revisions (is "counted") from its first write in a <see cref="StoreBodies.Keyed"/> command. From then on, every
/// write raises its revision, and its record outlives a delete.
/// <code>
/// header := 0, form (1), create revision, mod revision, version, lease, renewals if it has a lease; varints
///         | 0, form (2), the same, revision before the writes that kept the deadline
/// </code>
/// The header precedes the versions in the state of a counted key. An uncounted key's state never begins with 0.
/// </summary>
internal sealed class KeyRevisions
{
    private const byte Form = 1;
    private const byte FormWithUpdates = 2;

    /// <summary>The approximate memory of a record, in addition to its key.</summary>
    public const int RecordBytes = 96;

    private readonly Dictionary<byte[], KeyRecord> _records = new(ByteComparer.Instance);
    private readonly List<(byte[] Key, KeyRecord Before)> _undo = [];

    /// <summary>The deleted keys in order. The first watch builds it, so other stores do not pay.</summary>
    private SortedSet<byte[]>? _deleted;

    /// <summary>The metadata of a key that has a value but no revisions yet.</summary>
    public static KeyMetadata Uncounted => new(0, 0, 1, 0);

    /// <summary>Whether the current command enables revisions for the keys that it writes.</summary>
    public bool StartsCounting { get; set; }

    /// <summary>
    /// Whether every command ends with <see cref="EndCommand"/>, which is so if each key has its own log. Only then
    /// must the records agree with the values.
    /// </summary>
    public bool SeesEveryCommand { get; set; }

    /// <summary>The writes of the command that is being executed get revisions above this.</summary>
    public long Floor { get; set; }

    /// <summary>Like <see cref="Floor"/>, but only for a key that has neither a value nor a record.</summary>
    public long CreationFloor { get; set; }

    /// <summary>Whether the command that is being executed has <see cref="StoreCode.StrictLeases"/>.</summary>
    public bool HasStrictLeases { get; set; }

    /// <summary>The <see cref="Floor"/> of the last command that changed a record.</summary>
    public long LastFloor { get; private set; }

    /// <summary>How often commands have changed a record. Installed states do not count.</summary>
    public long Changes { get; private set; }

    public bool IsEmpty => _records.Count == 0;

    /// <summary>The approximate memory of all records.</summary>
    public long Bytes { get; private set; }

    private Dictionary<byte[], KeyRecord>.AlternateLookup<ReadOnlySpan<byte>> BySpan =>
        _records.GetAlternateLookup<ReadOnlySpan<byte>>();

    /// <summary>Splits a key's state into its record (all 0 if it has no revisions) and its versions.</summary>
    /// <exception cref="WireFormatException">The header is damaged, or a later version wrote it.</exception>
    public static KeyRecord ReadHeader(ReadOnlyMemory<byte> state, out ReadOnlyMemory<byte> versions)
    {
        versions = state;
        if (state.Span is not [0, ..])
        {
            return default;
        }

        var reader = new WireReader(state[1..]);
        var form = reader.Byte();
        if (form is not (Form or FormWithUpdates))
        {
            throw new WireFormatException(
                $"the state of a key has form {form}; this version reads forms 1 and 2. Upgrade this replica");
        }

        var metadata = new KeyMetadata(
            (long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt(), (long)reader.VarUInt());
        var renewals = metadata.Lease == 0 ? 0 : (long)reader.VarUInt();
        var beforeUpdates = form == FormWithUpdates ? (long)reader.VarUInt() : 0;
        versions = reader.Raw(reader.Remaining);
        return metadata is { Mod: > 0, Create: >= 0, Version: >= 0 } && metadata.Version == 0 == versions.IsEmpty
            ? new KeyRecord(metadata, renewals, beforeUpdates)
            : throw new WireFormatException("the revision in the state of a key does not match its versions");
    }

    /// <summary>A deleted key has version 0 and the revision of its delete.</summary>
    public KeyMetadata Of(ReadOnlySpan<byte> key, bool isPresent)
    {
        if (RecordOf(key).Metadata is { Mod: > 0 } metadata)
        {
            return metadata;
        }

        return isPresent ? Uncounted : default;
    }

    /// <summary>All 0 for a key that is not counted.</summary>
    public KeyRecord RecordOf(ReadOnlySpan<byte> key) =>
        !IsEmpty && BySpan.TryGetValue(key, out var record) ? record : default;

    /// <summary>The sorted deleted keys from the given one on. Enumerate them before the next command.</summary>
    public IEnumerable<byte[]> DeletedFrom(byte[] first)
    {
        _deleted ??= new SortedSet<byte[]>(
            _records.Where(static pair => pair.Value.Metadata.Version == 0).Select(static pair => pair.Key),
            ByteComparer.Instance);
        return _deleted.Max is { } last && ByteComparer.Instance.Compare(first, last) <= 0
            ? _deleted.GetViewBetween(first, last)
            : [];
    }

    /// <summary>Gives a key that has a value its first revision, unless it is counted already.</summary>
    public void Start(ReadOnlySpan<byte> key)
    {
        if (!BySpan.ContainsKey(key))
        {
            SetUndoable(key, new KeyRecord(OrInitialMetadata(default, isPresent: true)));
        }
    }

    public void Put(ReadOnlySpan<byte> key, bool wasPresent, long lease)
    {
        if (IsCounted(key, out var before))
        {
            var last = OrInitialMetadata(before, wasPresent);
            var revision = Math.Max(last.Mod, Floor) + 1;
            var created = wasPresent ? last.Create : revision;
            SetUndoable(key, new KeyRecord(new KeyMetadata(created, revision, last.Version + 1, lease)));
        }
    }

    /// <summary>Records a deletion, which raises the revision even if the key was absent.</summary>
    public void Delete(ReadOnlySpan<byte> key, bool wasPresent = true)
    {
        if (IsCounted(key, out var before))
        {
            var revision = Math.Max(OrInitialMetadata(before, wasPresent).Mod, Floor) + 1;
            SetUndoable(key, new KeyRecord(new KeyMetadata(0, revision, 0, 0)));
        }
    }

    /// <summary>Counts a renewal, which makes earlier expiries void. Does nothing for a key without a lease.</summary>
    public void Renew(ReadOnlySpan<byte> key)
    {
        if (RecordOf(key) is { Metadata.Lease: not 0 } record)
        {
            SetUndoable(key, record with { Renewals = record.Renewals + 1 });
        }
    }

    /// <summary>Lets the time to live go on after a put, whose undo covers this too.</summary>
    /// <param name="before">The key's record before that put.</param>
    public void KeepDeadline(ReadOnlySpan<byte> key, in KeyRecord before) =>
        Replace(
            key.ToArray(), before with { Metadata = RecordOf(key).Metadata, BeforeUpdates = before.LeaseRevision });

    /// <summary>Ends a command. If it was refused, its changes are rolled back.</summary>
    public void EndCommand(bool isDone)
    {
        for (var index = _undo.Count - 1; !isDone && index >= 0; index--)
        {
            Replace(_undo[index].Key, _undo[index].Before);
        }

        LastFloor = isDone && _undo.Count > 0 ? Floor : LastFloor;
        Changes += isDone ? _undo.Count : 0;
        _undo.Clear();
        StartsCounting = false;
    }

    /// <summary>Writes nothing for a key that is not counted.</summary>
    public void WriteHeader(ReadOnlySpan<byte> key, bool isPresent, IBufferWriter<byte> state)
    {
        if (RecordOf(key) is { Metadata.Mod: > 0 } record)
        {
            CheckPresence(record.Metadata, isPresent);
            state.Write<byte>([0, record.BeforeUpdates > 0 ? FormWithUpdates : Form]);
            record.Metadata.Write(state);
            if (record.Metadata.Lease != 0)
            {
                state.WriteVarUInt((ulong)record.Renewals);
            }

            if (record.BeforeUpdates > 0)
            {
                state.WriteVarUInt((ulong)record.BeforeUpdates);
            }
        }
    }

    /// <param name="key">The array is not copied, so it must not change.</param>
    /// <param name="record">All 0 for a key that is not counted.</param>
    public void Replace(byte[] key, in KeyRecord record)
    {
        if (_deleted is not null && RecordOf(key).Metadata is { Mod: > 0, Version: 0 })
        {
            _deleted.Remove(key);
        }

        if (record.Metadata is { Mod: > 0, Version: 0 })
        {
            _deleted?.Add(key);
        }

        if (record.Metadata.Mod > 0)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_records, key, out var exists) = record;
            Bytes += exists ? 0 : RecordBytes + key.Length;
        }
        else if (!IsEmpty && _records.Remove(key))
        {
            Bytes -= RecordBytes + key.Length;
        }
    }

    /// <summary>A key without a record is treated as last changed at revision 1, or at the floor.</summary>
    private KeyMetadata OrInitialMetadata(in KeyMetadata metadata, bool isPresent)
    {
        CheckPresence(metadata, isPresent);
        var first = Math.Max(Floor, 1);
        if (metadata.Mod > 0)
        {
            return metadata;
        }

        return isPresent
            ? new KeyMetadata(first, first, 1, 0)
            : new KeyMetadata(0, Math.Max(first, CreationFloor), 0, 0);
    }

    /// <summary>Otherwise a write would get wrong revisions, or <see cref="ReadHeader"/> would fail later.</summary>
    private void CheckPresence(in KeyMetadata metadata, bool isPresent)
    {
        if (SeesEveryCommand && metadata.Mod > 0 && isPresent == (metadata.Version == 0))
        {
            throw new InvariantException("a key has a value unless its last revision deleted it",
                $"a key with {metadata} is {(isPresent ? "present" : "absent")}");
        }
    }

    private bool IsCounted(ReadOnlySpan<byte> key, out KeyMetadata metadata) =>
        (metadata = Of(key, isPresent: false)).Mod > 0 || StartsCounting;

    private void SetUndoable(ReadOnlySpan<byte> key, in KeyRecord after)
    {
        var name = BySpan.TryGetValue(key, out var known, out var before) ? known : key.ToArray();
        _undo.Add((name, before));
        Replace(name, after);
    }

    private sealed class ByteComparer
        : IComparer<byte[]>, IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public static readonly ByteComparer Instance = new();

        public int Compare(byte[]? x, byte[]? y) => x.AsSpan().SequenceCompareTo(y);

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public int GetHashCode(byte[] obj) => KeyHash.Of(obj);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(ReadOnlySpan<byte> alternate) => KeyHash.Of(alternate);

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}
