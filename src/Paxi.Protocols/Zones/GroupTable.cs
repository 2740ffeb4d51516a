using System.Buffers;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Zones;

/// <summary>
/// The replicated state machine of one Paxos group of <c>vpaxos</c> or <c>wankeeper</c>. It holds the objects that the
/// group serves, and a "row" for each known object, which records whether it does. Its commands are the "steps" that
/// move objects (see ZoneMessages.cs). Rows are never deleted, because only their ballots distinguish a delayed step
/// from a new one.
/// </summary>
internal sealed partial class GroupTable : IPartedStateMachine
{
    private readonly int _group;
    private readonly ZoneRules _rules;
    private readonly ObjectStates _objects;
    private readonly Action<object> _tell;
    private readonly ResultExpiry? _expiry;
    private readonly WireWriter _writer = new();

    /// <summary>The state of an object that was never written.</summary>
    private readonly byte[] _absentState;

    private Dictionary<ObjectKey, Entry> _byKey = [];
    private List<Entry> _entries = [];
    private SortedSet<ObjectKey> _sorted = [];
    private List<(ObjectKey, Row)> _changed = [];

    /// <param name="objects">An empty store for the objects' states.</param>
    /// <param name="tell">Sends messages such as <see cref="RowsChanged"/> to the owners role.</param>
    /// <param name="retention">Results are kept for one to two times this long.</param>
    /// <param name="now">A monotonic clock.</param>
    public GroupTable(
        int group, ZoneRules rules, ObjectStates objects, Action<object> tell, TimeSpan retention, Func<TimeSpan> now)
    {
        // Whether a step takes effect depends on the size of its object, and all replicas must decide that alike.
        _expiry = objects.AlwaysFits ? new ResultExpiry(retention, now, Expire) : null;
        (_group, _rules, _objects, _tell) = (group, rules, objects, tell);
        objects.WriteObject(default, _writer);
        _absentState = _writer.ToArray();
    }

    /// <summary>The keys of all objects that were ever written or placed in this group.</summary>
    public IEnumerable<ObjectKey> Keys => _byKey.Keys;

    /// <summary>The approximate memory use of the entries, without their keys and states.</summary>
    public long OverheadBytes => 256L * _entries.Count;

    /// <summary>
    /// Called for each decided state of an object, with its bytes (null if only the state machine has them) and the
    /// group that is known to serve it.
    /// </summary>
    public Action<ObjectKey, byte[]?, int>? Decided { get; init; }

    /// <summary>
    /// Reports changes to watchers; null unless <see cref="ZoneRules.HasCopies"/>. A zone reports only its commands,
    /// because every state that it gets otherwise also passes through the wide group.
    /// </summary>
    public ObjectChanges? Changes { get; init; }

    public Row this[ObjectKey key] => _byKey.GetValueOrDefault(key)?.Row ?? _rules.FirstRow(_group);

    /// <summary>The keys from this one on, in ascending order.</summary>
    public IEnumerable<ObjectKey> KeysFrom(ObjectKey start) =>
        _sorted.Count > 0 && start <= _sorted.Max ? _sorted.GetViewBetween(start, _sorted.Max) : [];

    public bool Contains(ObjectKey key) => _byKey.ContainsKey(key);

    public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) => Apply(command.ToArray());

    public bool IsReadOnly(ReadOnlySpan<byte> command) => false;

    public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

    /// <summary>Executes a step.</summary>
    public void Apply(ReadOnlyMemory<byte> command)
    {
        var reader = new WireReader(command);
        var step = ZoneWire.ReadStep(ref reader);
        var oldRow = this[step.Object];
        var row = _rules.Apply(oldRow, step);
        if (ReferenceEquals(row, oldRow))
        {
            return;
        }

        var entry = EntryToChange(step.Object);
        row = oldRow.Serves ? row with { State = StateOf(step.Object) } : row;
        if (!IsSmallEnoughToMove(step.Object, row.State))
        {
            return;
        }

        // Changes are read from the state machine, so it needs both states.
        var changes = _group == ZoneRules.Wide && Changes is { IsWatched: true } ? Changes : null;
        var watched = changes is null ? null : entry;
        Load(watched);
        changes?.Before(entry.Key);
        Unload(entry);
        entry.SetRow(row);
        UpdateMemoryUse(entry);
        NoteResults(entry);
        ReportDecided(entry);
        Load(watched);
        changes?.After(entry.Key);
        _changed.Add((entry.Key, entry.Row));
    }

    /// <summary>Executes a client's command. A stale read may also use objects that are not served here.</summary>
    public void Run(ReadOnlySpan<ObjectKey> keys, Batch command, bool isRead, ResultBlocks? results)
    {
        foreach (var key in keys)
        {
            Load(isRead ? _byKey.GetValueOrDefault(key) : EntryToWrite(key));
            (isRead ? null : Changes)?.Before(key);
        }

        _objects.Execute(keys, command, results);
        if (!isRead)
        {
            NoteResults(_byKey[keys[0]]);
            foreach (var key in keys)
            {
                ReportDecided(_byKey[key]);
                Changes?.After(key);
            }
        }
    }

    /// <summary>Gives the state machine the state of an object, unless it has it already.</summary>
    public void Load(ObjectKey key) => Load(_byKey.GetValueOrDefault(key));

    /// <summary>
    /// Call this only while a slot executes. A replica may write the snapshot of one slot twice, over the parts of the
    /// first, so the table must not change between slots.
    /// </summary>
    public void ExpireResults()
    {
        if (_expiry?.Run() is long bytes and > 0)
        {
            _tell(new ResultsExpired(bytes));
        }
    }

    public void TellIfExpiryIsDue()
    {
        if (_expiry is { IsDue: true })
        {
            _tell(new ExpiryDue(_group));
        }
    }

    /// <summary>The present state of an object that has a row.</summary>
    public byte[] StateOf(ObjectKey key)
    {
        if (_byKey[key].UnloadedState is { } stored)
        {
            return stored;
        }

        _writer.Clear();
        _objects.WriteObject(key, _writer);
        return _writer.WrittenSpan.SequenceEqual(_absentState) ? [] : _writer.ToArray();
    }

    /// <summary>Whether a state is small enough to move. An entry larger than a frame would stop the group.</summary>
    public bool IsSmallEnoughToMove(ObjectKey key, byte[] state)
    {
        if (state.Length > ObjectStates.MaxObjectBytes)
        {
            _tell(new TooLarge(key, state.Length));
        }

        return state.Length <= ObjectStates.MaxObjectBytes;
    }

    /// <summary>Reports the changed rows to the owners role. Call it at the end of each slot.</summary>
    public void TellChanges()
    {
        if (_changed.Count > 0)
        {
            _tell(new RowsChanged(_group, _changed));
            _changed = [];
        }
    }

    private void Load(Entry? entry)
    {
        if (entry?.UnloadedState is { } state)
        {
            _objects.ReadObject(entry.Key, state.Length == 0 ? _absentState : state);
            entry.UnloadedState = null;
            UpdateMemoryUse(entry);
        }
    }

    private Entry EntryToWrite(ObjectKey key)
    {
        var known = _entries.Count;
        var entry = EntryToChange(key);
        var isCopied = _rules.HasCopies && _group != ZoneRules.Wide;
        if (isCopied)
        {
            entry.Row = entry.Row with { Version = entry.Row.Version + 1 };
        }

        if (isCopied || _entries.Count > known)
        {
            _changed.Add((entry.Key, entry.Row));
        }

        return entry;
    }

    /// <summary>The entry of an object that is about to change.</summary>
    private Entry EntryToChange(ObjectKey key)
    {
        if (!_byKey.TryGetValue(key, out var entry))
        {
            _byKey.Add(key, entry = new Entry(key, _entries.Count) { Row = _rules.FirstRow(_group) });
            _entries.Add(entry);
            _sorted.Add(key);
        }

        _save?.Invoke(entry);
        return entry;
    }

    /// <returns>The bytes of the state that may have been copied.</returns>
    private int Expire(ObjectKey key, ResultMark mark)
    {
        // The row may be gone if a snapshot has replaced the table.
        var (entry, saved) = (_byKey.GetValueOrDefault(key), 0);
        if (entry?.Encoded is not { } before)
        {
            if (entry is not null && _save is not null && _objects.HasExpiredResults(key, mark))
            {
                saved = _save(entry);
            }

            _objects.ExpireResults(key, mark);
            return saved;
        }

        var state = _objects.ExpireResults(before, mark);
        if (mark.DroppedBytes > 0)
        {
            saved = _save?.Invoke(entry) ?? 0;
            Unload(entry);
            entry.SetRow(entry.Row with { State = state });
            UpdateMemoryUse(entry);

            // The owners role also holds the rows, including the states of objects that are not served.
            _changed.Add((entry.Key, entry.Row));
        }

        return before.Length + saved;
    }

    private void NoteResults(Entry entry) => _expiry?.Note(
        entry.Key, entry.Encoded is { } state ? _objects.ResultBytes(state) : _objects.ResultBytes(entry.Key));

    private void ReportDecided(Entry entry) =>
        Decided?.Invoke(entry.Key, entry.Encoded, entry.Row.Serves ? _group : entry.Row.Zone);

    private void UpdateMemoryUse(Entry entry)
    {
        var bytes = entry.Key.Length + (entry.Encoded?.Length ?? 0);
        _objects.CountBytes(bytes - entry.CountedBytes);
        entry.CountedBytes = bytes;
    }

    private void Unload(Entry entry)
    {
        if (entry.UnloadedState is null)
        {
            _objects.ReadObject(entry.Key, _absentState);
        }
    }

    private sealed class Entry(ObjectKey key, int index)
    {
        public ObjectKey Key => key;

        public int Index => index;

        public Row Row { get; set; } = Row.Unknown;

        /// <summary>The encoded state until its first use. Lazy loading makes installing a snapshot fast.</summary>
        public byte[]? UnloadedState { get; set; } = [];

        /// <summary>The state that the table itself holds; null if only the state machine has it.</summary>
        public byte[]? Encoded => Row.Serves ? UnloadedState : Row.State;

        /// <summary>The bytes of this entry that count towards the replica's memory use.</summary>
        public int CountedBytes { get; set; }

        public void SetRow(Row row) => (UnloadedState, Row) = (row.State, row.Serves ? row with { State = [] } : row);
    }
}
