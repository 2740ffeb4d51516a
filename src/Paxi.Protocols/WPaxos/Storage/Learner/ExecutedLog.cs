using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A log of executed slots, which makes them durable at less cost than a checkpoint of each written object.
/// <see cref="Checkpointer"/> writes it, and JournalLogs.cs has the format. An object is <i>behind</i> while its
/// checkpoint lacks a logged slot, or has an expired result. A <i>cut</i> truncates the log: it writes the checkpoints
/// of the objects that were behind when it began, and then deletes the records from before that time.
/// <para>
/// A cut begins when the log has three slots for each object, or is as large as the store, within the bounds below. So
/// an object is written about once for three or four slots, and a restart takes time in proportion to the store. A cut
/// also begins after <see cref="MaxAge"/>, so that deleted values leave an idle journal.
/// </para>
/// <para>
/// A start has all checkpoints in memory before it executes the log, including those that the log deletes. Large values
/// and fetched states add checkpoints without making the log longer, so a cut also begins after a threshold of those.
/// </para>
/// An instance passes to the next epoch with its table, so it must not keep a <see cref="ReplicaContext"/>.
/// </summary>
internal sealed class ExecutedLog(WPaxosOptions options, LearnerTable table)
{
    /// <summary>A larger slot would cost about as much to log as its object's checkpoint.</summary>
    private const int MaxSlotBytes = 32 << 10;

    /// <summary>A record is written at either size. The acceptor keeps the votes in memory until then.</summary>
    private const int SlotsPerRecord = 512, BytesPerRecord = 64 << 10;

    /// <summary>Slots are not logged while this much waits for the disk.</summary>
    private const int MaxRecordBytes = 4 << 20;

    private const int SlotsPerObject = 3;

    /// <summary>The size at which a cut begins is between one and this many checkpoint thresholds.</summary>
    private const int MaxThresholds = 4;

    /// <summary>Checkpoints of a smaller total size never cause a cut, however low the threshold is.</summary>
    private const int MinUnloggedBytes = 1 << 20;

    /// <summary>
    /// A cut writes this many checkpoints at a time, so that it delays votes only briefly. It writes one for each new
    /// slot if that is more, so that it ends before the log has doubled.
    /// </summary>
    private const int MinCheckpoints = 128;

    private static readonly TimeSpan s_maxRecordDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Has every object that is behind, and may have others.</summary>
    private readonly Queue<ObjectKey> _behind = new();
    private readonly List<Place> _unwritten = [];
    private WireWriter _record = new();
    private Cut? _cut;
    private long _firstRecord;
    private long _nextRecord;

    /// <summary>What was logged since the last cut began.</summary>
    private (long Slots, long Bytes) _added;

    /// <summary>The size of the checkpoints that no cut has written, since the last cut began.</summary>
    private long _unloggedBytes;

    private TimeSpan? _recordDueAt;
    private TimeSpan? _cutDueAt;

    /// <summary>The time of the last <see cref="OnTime"/>.</summary>
    private TimeSpan _now;

    /// <summary>The size of the log, including the record that is not written yet.</summary>
    public long Bytes => _added.Bytes + (_cut?.Bytes ?? 0);

    /// <summary>Whether a cut is running, or its time has come.</summary>
    public bool HasCutToDo => _cut is not null || _cutDueAt <= _now;

    public bool IsRecordOverdue => _recordDueAt <= _now;

    /// <summary>The slots of the record that is not written yet.</summary>
    public IReadOnlyList<Place> Unwritten => _unwritten;

    public bool IsWriteDue =>
        HasCutToDo || IsRecordOverdue || _unwritten.Count >= SlotsPerRecord || _record.Length >= BytesPerRecord;

    /// <summary>Five minutes by default. With less, a large store is rewritten long before its log is full.</summary>
    private TimeSpan MaxAge => 10 * options.ResultRetention;

    /// <summary>Logs an executed slot. Returns false if the object needs a checkpoint instead.</summary>
    public bool TryAdd(Proposal executed, long epoch, TimeSpan now)
    {
        // The second half of the limit is for the slots that are executed during a cut.
        var isFull = _record.Length >= MaxRecordBytes || Bytes >= 2 * MaxThresholds * options.SnapshotEveryBytes;
        if (isFull || executed.Size > MaxSlotBytes || table.IsDirty(executed.Place.Object))
        {
            return false;
        }

        if (_unwritten.Count == 0)
        {
            JournalLogs.BeginRecord(epoch, _record);
            _recordDueAt = now + s_maxRecordDelay;
        }

        var lengthBefore = _record.Length;
        WPaxosWire.WriteProposal(executed, _record);
        _unwritten.Add(executed.Place);
        _added = (_added.Slots + 1, _added.Bytes + _record.Length - lengthBefore);
        MarkBehind(executed.Place.Object, now);
        return true;
    }

    /// <summary>Call this for each record that a starting learner finds.</summary>
    public void OnRead(LogRecord<Proposal> record, TimeSpan now)
    {
        _firstRecord = _firstRecord == _nextRecord ? record.Number : _firstRecord;
        _nextRecord = record.Number + 1;
        _added = (_added.Slots + record.Items.Count, _added.Bytes + record.Bytes);
        _cutDueAt ??= now + MaxAge;
    }

    /// <summary>Call this for each checkpoint of a dirty object, and for each that a starting learner finds.</summary>
    public void OnCheckpoint(int bytes) => _unloggedBytes += bytes;

    /// <summary>Has the next cut write the object's checkpoint.</summary>
    public void MarkBehind(ObjectKey key, TimeSpan now)
    {
        if (table.SetBehind(key, isBehind: true))
        {
            _behind.Enqueue(table.Intern(key));
        }

        _cutDueAt ??= now + MaxAge;
    }

    public void OnTime(TimeSpan now) => _now = now;

    /// <summary>Makes the unwritten record overdue, if there is one.</summary>
    public void RequestRecord() => _recordDueAt = _recordDueAt is null ? null : TimeSpan.Zero;

    /// <summary>Makes a cut of everything that is logged due. It begins after the running one.</summary>
    public void RequestCut() => _cutDueAt = _cutDueAt is null ? null : TimeSpan.Zero;

    /// <param name="storeBytes">The size of all objects' states.</param>
    public bool IsLong(Func<long> storeBytes)
    {
        var threshold = options.SnapshotEveryBytes;
        var hasManySlots = _added.Slots >= Math.Max(options.SnapshotEverySlots, (long)SlotsPerObject * table.Objects);
        var isLarge = _added.Bytes >= threshold && _added.Bytes >= Math.Min(storeBytes(), MaxThresholds * threshold);
        var hasManyCheckpoints = _unloggedBytes >= Math.Max(threshold, MinUnloggedBytes);
        return _cut is null && (hasManySlots || isLarge || hasManyCheckpoints);
    }

    /// <summary>Adds the unwritten record to a commit, and its slots to those that become durable.</summary>
    public void WriteRecord(List<JournalWrite> writes, List<Place> places)
    {
        if (_unwritten.Count == 0)
        {
            return;
        }

        writes.Add(JournalLogs.Append(JournalLogs.ExecutedLogTable, _nextRecord++, _record));
        places.AddRange(_unwritten);
        _unwritten.Clear();
        _record.Clear();
        _record = _record.Capacity > 4 * BytesPerRecord ? new WireWriter() : _record;
        _recordDueAt = null;
    }

    /// <summary>
    /// Adds the next step of a cut to a commit. Call it after <see cref="WriteRecord"/>, so that no further slot can
    /// join a record that a new cut will delete.
    /// </summary>
    /// <param name="slots">The number of slots in that commit.</param>
    /// <param name="room">The size of the checkpoints at which the step ends.</param>
    public void ContinueCut(
        List<JournalWrite> writes, long epoch, int slots, int room, Func<Place, JournalWrite> checkpoint)
    {
        if (_cut is null && HasCutToDo)
        {
            _cut = new Cut(_nextRecord, epoch, _added.Bytes) { Left = _behind.Count };
            (_added, _unloggedBytes, _cutDueAt) = (default, 0, null);
        }

        if (_cut is not { } cut)
        {
            return;
        }

        for (var wanted = Math.Max(MinCheckpoints, slots); cut.Left > 0 && wanted > 0 && room > 0; cut.Left--)
        {
            var key = _behind.Dequeue();
            if (table.SetBehind(key, isBehind: false))
            {
                writes.Add(checkpoint(table.Find(key)));
                (wanted, room) = (wanted - 1, room - writes[^1].Value.Length);
            }
        }

        if (cut.Left == 0)
        {
            writes.Add(JournalLogs.Cut(JournalLogs.ExecutedLogTable, _firstRecord, cut.End));
            writes.Add(JournalLogs.Cut(JournalLogs.ErasedTable, 0, (cut.End == _nextRecord ? epoch : cut.Epoch) + 1));
            (_firstRecord, _cut) = (cut.End, null);
            _behind.TrimExcess();
        }
    }

    /// <param name="End">The first record that remains.</param>
    /// <param name="Epoch">No record of an earlier epoch remains.</param>
    private sealed record Cut(long End, long Epoch, long Bytes)
    {
        /// <summary>The number of objects at the front of the queue that it has yet to write.</summary>
        public int Left { get; set; }
    }
}
