using System.Buffers;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>
/// Stores a learner's snapshots, and serves them to peers. It writes one snapshot at a time, in chunks, so that votes
/// reach the journal in between. Writing the header commits a snapshot. Older snapshots are retained while peers
/// download them.
/// </summary>
/// <param name="failed">Receives the slot and the exception if the state machine fails or the disk has no room.</param>
internal sealed class SnapshotStore(
    ReplicaContext context, LogOptions options, Func<TimeSpan> now, Action<long, Exception> failed) : IDisposable
{
    /// <summary>A new snapshot deletes the older ones that no peer has requested within this time.</summary>
    private static readonly TimeSpan RetentionTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    /// <summary>The maximum number of older snapshots.</summary>
    private const int MaxRetained = 4;

    /// <summary>
    /// An older snapshot is deleted after this many newer ones. The log normally grows by at least a quarter of the
    /// state between two snapshots (<see cref="SnapshotSchedule"/>), so clients can write four times the state before
    /// that. This suffices for a peer that downloads a quarter faster than the clients write.
    /// </summary>
    private const int MaxNewer = 16;

    /// <summary>An older snapshot is also deleted after this many slots, so that the log has room for votes.</summary>
    private const int MaxRetainedSlots = LogStore.LargestWindow / 2;

    /// <summary>Pacing begins at this size. A smaller snapshot finishes quickly under any load.</summary>
    private const long MinPacedBytes = 64 << 20;

    /// <summary>The log can grow this much during a smaller snapshot, so a disk with less room paces all.</summary>
    private const long MaxUnpacedLogBytes = 16 * MinPacedBytes;

    /// <summary>Limits the chunks in one commit, and so the delay of the votes that wait for it.</summary>
    private const int MaxBytesPerCommit = 4 << 20;

    /// <summary>The durable snapshots, from the oldest to the newest.</summary>
    private readonly List<StoredSnapshot> _stored = [];

    private readonly SnapshotRoom _room = new(context.DiskBudget);
    private SnapshotWrite? _writing;
    private TimeSpan _nextWarning;

    /// <summary>The slot of the last header that went to the journal; older snapshots may be deleted already.</summary>
    private long _committedSlot;
    private bool _isCommittedDamaged;

    /// <summary>Gives snapshots the hash of the log; null where there is no ordered log.</summary>
    public HashedLog? Log { get; init; }

    /// <summary>A repair needs a snapshot that covers this slot; 0 if there was no damage.</summary>
    public long LostSlot { get; private set; }

    /// <summary>The journal lacks a part of what this replica has executed or knows to be decided.</summary>
    public bool NeedsRepair => _stored is [.., { IsDamaged: true }] || DurableSlot < LostSlot;

    /// <summary>Called when the newest snapshot turns out to be damaged.</summary>
    public Action<string>? Damaged { get; set; }

    /// <summary>Called when a chunk cannot be read for a reason other than damage.</summary>
    public Action<JournalException>? ReadFailed { get; set; }

    /// <summary>The newest durable snapshot; null if there is none, or it is damaged.</summary>
    public SnapshotHeader? Intact => _stored is [.., { IsDamaged: false } newest] ? newest.Header : null;

    /// <summary>The slot of the running download, whose chunks must not be deleted; null if there is none.</summary>
    public long? DownloadSlot { get; private set; }

    /// <summary>
    /// Whether a local snapshot of a slot may be committed. If not, it waits for <see cref="Resume"/>. Null allows all.
    /// </summary>
    public Func<long, bool>? MayCommit { get; set; }

    /// <summary>
    /// Estimates the length of a snapshot of the present state; 0 if that is unknown. A snapshot is then attempted,
    /// because the state may have shrunk, and fails at the first chunk that does not fit.
    /// </summary>
    public Func<long> EstimateBytes { get; init; } = static () => 0;

    /// <summary>The disk space that writes must leave for the unfinished snapshot, or for the next one.</summary>
    public long ReservedBytes => Math.Max(UnwrittenBytes, _room.ReservedFor(EstimateBytes()));

    public bool IsWriting => _writing is not null;

    /// <summary>
    /// Whether a snapshot that is ahead of the log is being written. Execution must wait, because the log cannot store
    /// later decided entries until a durable snapshot covers the gap.
    /// </summary>
    public bool IsInstalling => _writing is { IsInstall: true };

    /// <summary>The slot of the newest snapshot, durable or being written; 0 if there is none.</summary>
    public long LastSlot => _writing?.Slot ?? DurableSlot;

    /// <summary>The slot of the newest durable snapshot; 0 if there is none.</summary>
    public long DurableSlot => _stored is [.., var newest] ? newest.Header.Slot : 0;

    /// <summary>Bytes of the newest durable snapshot.</summary>
    public long DurableLength => _stored is [.., var newest] ? newest.Header.Length : 0;

    /// <summary>The slot of the oldest retained snapshot. This replica or a peer needs the log after it.</summary>
    public long NeededFrom => _stored is [var oldest, ..] ? oldest.Header.Slot : 0;

    /// <summary>The ballot of the entry in <see cref="NeededFrom"/>.</summary>
    public Ballot NeededFromBallot => _stored is [var oldest, ..] ? oldest.Header.Ballot : Ballot.Zero;

    /// <summary>The bytes that the unfinished snapshot is expected to add to the journal.</summary>
    private long UnwrittenBytes => _writing is { Parts: not null, Rows: { } rows } writing
        ? Math.Max(writing.ExpectedLength - rows.Length, writing.ChunkBytes)
        : 0;

    /// <summary>Registers a durable snapshot, which peers can then download.</summary>
    /// <param name="chunkBytes">The size of every chunk except the last.</param>
    public void Keep(SnapshotHeader header, int chunkBytes)
    {
        _stored.Add(new StoredSnapshot(header, chunkBytes));
        _committedSlot = header.Slot;
        context.Usage.LastSnapshotBytes = header.Length;
    }

    /// <summary>Registers a committed snapshot that could not be read at startup.</summary>
    public void KeepDamaged(SnapshotHeader header, JournalException damage)
    {
        Keep(header, options.ChunkBytes);
        MarkDamaged(_stored[^1], damage.Message);
    }

    /// <summary>The log up to this slot cannot be read, so a snapshot must cover it.</summary>
    public void MarkLost(long slot) => LostSlot = Math.Max(LostSlot, slot);

    /// <summary>Reads a chunk of the <see cref="Intact"/> snapshot; null if that fails.</summary>
    public byte[]? ReadChunk(int number) => ReadChunk(_stored[^1], number);

    /// <summary>
    /// Deletes the chunks of damaged and abandoned snapshots, including those from before a restart. These writes go
    /// with the first chunk of each new snapshot, so that unfinished ones do not pile up.
    /// </summary>
    public List<JournalWrite> DropUnused() => SnapshotJournal.DropAllBut(
        _stored.Where(static stored => !stored.IsDamaged).Select(static stored => stored.Header.Slot)
            .Concat(new[] { _isCommittedDamaged ? null : (long?)_committedSlot, DownloadSlot, _writing?.Slot }
                .OfType<long>()));

    /// <summary>
    /// Begins to write a point-in-time view of the state, and abandons any unfinished snapshot.
    /// <see cref="OnPersisted"/> writes the remaining chunks.
    /// </summary>
    /// <param name="isInstall">Whether the state is ahead of the log; see <see cref="IsInstalling"/>.</param>
    /// <param name="self">The actor that receives the journal's replies.</param>
    public void Write(long slot, Ballot ballot, ReplicatedState state, bool isInstall, IActorRef self) =>
        Write(slot, ballot, state.BeginSnapshot, isInstall, self);

    /// <summary>Begins to write the view that <paramref name="beginSnapshot"/> returns.</summary>
    public void Write(long slot, Ballot ballot, Func<ISnapshotParts> beginSnapshot, bool isInstall, IActorRef self)
    {
        Abandon();
        var unused = DropUnused();
        var writing = _writing = new SnapshotWrite(slot, isInstall, options.ChunkBytes)
        {
            Rows = new SnapshotRows(slot, ballot),
            LogHash = Log?.Hash.At(slot),
            ExpectedLength = EstimateBytes(),
        };
        if (TryReadState(slot, () => writing.Parts = beginSnapshot(), self))
        {
            WriteNext(writing, self, unused);
        }
    }

    /// <summary>
    /// Records that the log has grown by this many bytes, so that a large snapshot advances by twice as many. With one
    /// chunk per commit, its share of the disk would shrink under load. The log is truncated only after the snapshot,
    /// and would outgrow the state.
    /// </summary>
    public void KeepPace(long bytes)
    {
        _room.OnExecuted(bytes, EstimateBytes());
        if (_writing is { Rows: { } rows } writing
            && (rows.Length >= MinPacedBytes || !context.DiskBudget.Fits(MaxUnpacedLogBytes)))
        {
            writing.BacklogBytes += 2 * bytes;
        }
    }

    /// <summary>
    /// Whether the rest of a peer's snapshot fits on the disk. If not, the caller drops the chunk, and it is requested
    /// again like a lost one.
    /// </summary>
    public bool HasRoomFor(SnapshotChunk chunk, ILoggingAdapter log) =>
        HasRoomFor(chunk.Length - chunk.Offset, log, "This replica cannot catch up, because {0}.");

    /// <summary>Whether a snapshot of the present state fits on the disk.</summary>
    public bool HasRoomForNext(ILoggingAdapter log) =>
        HasRoomFor(EstimateBytes(), log, "The log is not truncated, because {0}.");

    /// <summary>Call this before the first chunk of a download is written. Chunks are stored by their slot.</summary>
    public void BeginDownload(long slot)
    {
        if (slot <= Intact?.Slot)
        {
            throw new InvariantException("a download is newer than the stored snapshot",
                $"the chunks of slot {slot} would be written while the snapshot of slot {DurableSlot} is intact");
        }

        DownloadSlot = slot;
    }

    public void EndDownload() => DownloadSlot = null;

    /// <summary>
    /// Commits a download whose chunks were all sent to the journal. <see cref="OnPersisted"/> reports the end.
    /// </summary>
    public void Install(SnapshotHeader header, int chunkBytes, IActorRef self)
    {
        Abandon();
        DownloadSlot = null;
        _writing = new SnapshotWrite(header.Slot, isInstall: true, chunkBytes);
        WriteHeader(_writing, header, self);
    }

    /// <summary>Continues the snapshot after a write. Returns its slot if it is now durable, or else null.</summary>
    public long? OnPersisted(object token, IActorRef self)
    {
        if (_writing is not { } writing || !ReferenceEquals(token, writing))
        {
            return null;
        }

        if (writing.Header is not { } header)
        {
            WriteNext(writing, self);
            return null;
        }

        _writing = null;
        writing.Dispose();
        _stored.RemoveAll(stored => !writing.Retained.Contains(stored));
        _stored.ForEach(static stored => stored.Newer++);
        Keep(header, writing.ChunkBytes);
        return header.Slot;
    }

    /// <summary>
    /// Treats a snapshot whose header was sent to the journal as durable. The next epoch begins only after all pending
    /// writes, including the deletion of the older snapshots.
    /// </summary>
    public void EndEpoch(IActorRef self)
    {
        if (_writing is { Header: not null } writing)
        {
            OnPersisted(writing, self);
        }
    }

    /// <summary>Takes over the durable snapshots of the previous epoch.</summary>
    public void Follow(SnapshotStore last)
    {
        _stored.AddRange(last._stored);
        (_committedSlot, _isCommittedDamaged) = (last._committedSlot, last._isCommittedDamaged);
        LostSlot = last.LostSlot;
        _room.Follow(last._room);
    }

    /// <summary>Checks <see cref="MayCommit"/> again for a snapshot that waits for it.</summary>
    public void Resume(IActorRef self)
    {
        if (_writing is { AwaitsCommit: true } writing)
        {
            WriteNext(writing, self);
        }
    }

    /// <summary>Abandons a local snapshot, unless the log needs it or its header was sent to the journal.</summary>
    public void AbandonLocal()
    {
        if (_writing is { IsInstall: false, Header: null })
        {
            Abandon();
        }
    }

    public void Dispose() => Abandon();

    /// <summary>Abandons the unfinished snapshot, and releases its view. A state has one view at a time.</summary>
    public void Abandon()
    {
        _writing?.Dispose();
        _writing = null;
    }

    /// <summary>Sends the requested chunk. If that snapshot is gone, sends the start of the newest one.</summary>
    public void Answer(SnapshotRequest request)
    {
        if (NeedsRepair)
        {
            // The log does not continue any snapshot here. Without an answer the peer asks another replica.
            return;
        }

        if (_stored.Find(stored => stored.Header.Slot == request.Slot && !stored.IsDamaged) is not { } requested)
        {
            if (_stored.Count == 0)
            {
                return;
            }

            requested = _stored[^1];
        }

        var header = requested.Header;
        var offset = request.Slot == header.Slot && request.Offset >= 0 && request.Offset < header.Length
            ? request.Offset
            : 0;
        requested.AskedAt = now();
        if (ReadChunk(requested, (int)(offset / requested.ChunkBytes)) is { } part)
        {
            if (Log is not null && header.LogHash is { } hash)
            {
                Log.SnapshotsToSend[request.From] = hash;
            }

            context.Links.Send(request.From, new SnapshotChunk(
                context.Self, header.Slot, header.Ballot, offset, header.Length, header.Hash,
                part.AsMemory((int)(offset % requested.ChunkBytes))));
        }
    }

    /// <summary>
    /// Records that a peer fetches the log from this slot on. If any earlier snapshot was downloaded, the last snapshot
    /// before the slot is retained. Otherwise the log could be truncated while the peer catches up, and the peer would
    /// download snapshots forever.
    /// </summary>
    public void RetainFor(long firstSlot)
    {
        var last = _stored.FindLastIndex(stored => stored.Header.Slot < firstSlot);
        if (_stored.Take(last + 1).Any(static stored => stored.AskedAt is not null))
        {
            _stored[last].AskedAt = now();
        }
    }

    private bool HasRoomFor(long bytes, ILoggingAdapter log, string warning)
    {
        if (now() >= _nextWarning && context.DiskBudget.FindShortage(bytes) is { } shortage)
        {
            _nextWarning = now() + WarningInterval;
            log.Warning(warning, shortage);
        }

        return context.DiskBudget.Fits(bytes);
    }

    private byte[]? ReadChunk(StoredSnapshot stored, int number)
    {
        try
        {
            var part = SnapshotJournal.ReadChunk(context.Store, stored.Header.Slot, number);
            if (part is null && stored.Header.Slot == _committedSlot)
            {
                MarkDamaged(stored, $"part {number} is missing");
            }

            return part;
        }
        catch (JournalException damage) when (damage.IsDamage)
        {
            MarkDamaged(stored, damage.Message);
            return null;
        }
        catch (JournalException fault)
        {
            // A repair would begin by deleting this snapshot, which may be intact.
            ReadFailed?.Invoke(fault);
            return null;
        }
    }

    /// <summary>Stops serving the snapshot, and starts a repair unless a newer one has replaced it.</summary>
    private void MarkDamaged(StoredSnapshot stored, string cause)
    {
        stored.IsDamaged = true;
        if (stored.Header.Slot == _committedSlot)
        {
            _isCommittedDamaged = _writing?.Header is null;
            MarkLost(stored.Header.Slot);
            Damaged?.Invoke($"the snapshot of slot {stored.Header.Slot} is damaged: {cause}");
        }
    }

    /// <summary>The older snapshots that peers still use, within the limits of retention.</summary>
    /// <param name="newest">The slot of the new snapshot.</param>
    private List<StoredSnapshot> SelectRetained(long newest) =>
    [
        .. _stored.Where(static stored => !stored.IsDamaged)
            .Where(stored => stored.AskedAt is { } at && now() - at < RetentionTime
                && stored.Newer < MaxNewer && newest - stored.Header.Slot < MaxRetainedSlots).TakeLast(MaxRetained),
    ];

    /// <param name="leadingWrites">Writes that precede the chunks in the same commit.</param>
    private void WriteNext(SnapshotWrite writing, IActorRef self, List<JournalWrite>? leadingWrites = null)
    {
        var rows = writing.Rows!;
        if (writing.Parts is null)
        {
            writing.AwaitsCommit = !writing.IsInstall && MayCommit?.Invoke(writing.Slot) == false;
            if (!writing.AwaitsCommit)
            {
                WriteHeader(writing, rows.End() with { LogHash = writing.LogHash }, self);
            }

            return;
        }

        // An install is not optional, because nothing is executed until it is durable.
        if (!writing.IsInstall && context.DiskBudget.FindShortage(UnwrittenBytes) is { } shortage)
        {
            Fail(writing.Slot, new JournalException(shortage), self);
            return;
        }

        var writes = new List<JournalWrite>();
        do
        {
            writing.TakeBuffer(writes.Count);
            if (!TryReadState(writing.Slot, writing.Fill, self))
            {
                return;
            }

            if (writing.Parts is not null && writing.Buffer.WrittenCount < options.ChunkBytes)
            {
                // A state machine may write fewer bytes than requested. Chunks are located by their offset, so they
                // must have equal sizes. The next call fills this one.
                break;
            }

            writes.Add(rows.Add(writing.Buffer.WrittenMemory));
            writing.BacklogBytes = Math.Max(0, writing.BacklogBytes - options.ChunkBytes);
        }
        while (writing is { BacklogBytes: > 0, Parts: not null }
            && (writes.Count + 1L) * options.ChunkBytes <= MaxBytesPerCommit);

        context.Journal.Tell(
            new Persist(leadingWrites is null ? writes : [.. leadingWrites, .. writes], writing), self);
    }

    /// <summary>
    /// Abandons the snapshot if the state machine throws. Reading does not change the state, so the replica can
    /// continue. All replicas have the same state, so a rethrown exception would stop all of them.
    /// </summary>
    private bool TryReadState(long slot, Action read, IActorRef self)
    {
        try
        {
            read();
            return true;
        }
        catch (Exception fault)
        {
            Fail(slot, fault, self);
            return false;
        }
    }

    private void Fail(long slot, Exception fault, IActorRef self)
    {
        Abandon();
        if (slot != DurableSlot && slot != DownloadSlot)
        {
            context.Journal.Tell(new Persist([SnapshotJournal.Drop(slot)], slot), self);
        }

        failed(slot, fault);
    }

    private void WriteHeader(SnapshotWrite writing, SnapshotHeader header, IActorRef self)
    {
        // The log may be truncated up to the stored snapshot, so an older one would lose the slots in between. A
        // damaged snapshot is exempt: its repair may install an older one, and then fetch those slots.
        if (header.Slot < Intact?.Slot)
        {
            throw new InvariantException("a snapshot never replaces a newer one",
                $"the snapshot of slot {header.Slot} would replace that of slot {DurableSlot}");
        }

        (writing.Header, _committedSlot, _isCommittedDamaged) = (header, header.Slot, false);
        if (!writing.IsInstall)
        {
            // After an install, the log has a gap after the older snapshots, so they are retained only here.
            writing.Retained = SelectRetained(header.Slot);
        }

        var slots = writing.Retained.Select(static stored => stored.Header.Slot);
        var writes = SnapshotJournal.Complete(header, DownloadSlot is { } slot ? slots.Append(slot) : slots);
        context.Journal.Tell(new Persist(writes, writing), self);
    }

    private sealed class StoredSnapshot(SnapshotHeader header, int chunkBytes)
    {
        public SnapshotHeader Header { get; } = header;

        public int ChunkBytes { get; } = chunkBytes;

        public TimeSpan? AskedAt { get; set; }

        public bool IsDamaged { get; set; }

        /// <summary>The number of snapshots that were committed after this one.</summary>
        public int Newer { get; set; }
    }

    private sealed class SnapshotWrite(long slot, bool isInstall, int chunkBytes) : IDisposable
    {
        /// <summary>One buffer for each chunk of a commit.</summary>
        private readonly List<ArrayBufferWriter<byte>> _buffers = [];

        public long Slot { get; } = slot;

        /// <summary>Null for a download, whose chunks were already sent to the journal.</summary>
        public SnapshotRows? Rows { get; init; }

        public LogHash? LogHash { get; init; }

        public long ExpectedLength { get; init; }

        public bool IsInstall { get; } = isInstall;

        public int ChunkBytes { get; } = chunkBytes;

        /// <summary>The chunk that is being filled.</summary>
        public ArrayBufferWriter<byte> Buffer { get; private set; } = new();

        /// <summary>The bytes by which the snapshot is behind the rate that <see cref="KeepPace"/> sets.</summary>
        public long BacklogBytes { get; set; }

        /// <summary>The source of the remaining chunks; null after the last one.</summary>
        public ISnapshotParts? Parts { get; set; }

        /// <summary>Whether all chunks are written, but <see cref="MayCommit"/> delays the commit.</summary>
        public bool AwaitsCommit { get; set; }

        /// <summary>Null until the header is sent to the journal, after all chunks.</summary>
        public SnapshotHeader? Header { get; set; }

        /// <summary>The older snapshots that remain after this one is durable.</summary>
        public List<StoredSnapshot> Retained { get; set; } = [];

        /// <summary>Selects the buffer for a chunk of this commit. The previous commit no longer uses any.</summary>
        public void TakeBuffer(int index)
        {
            if (index == 0 && Buffer.WrittenCount < ChunkBytes)
            {
                // The previous commit left this chunk incomplete.
                _buffers.Remove(Buffer);
                _buffers.Insert(0, Buffer);
                return;
            }

            if (index == _buffers.Count)
            {
                _buffers.Add(new ArrayBufferWriter<byte>());
            }

            Buffer = _buffers[index];
            Buffer.ResetWrittenCount();
        }

        public void Fill()
        {
            if (!Parts!.Write(Buffer, ChunkBytes - Buffer.WrittenCount))
            {
                EndParts();
            }
        }

        public void Dispose()
        {
            EndParts();
            Rows?.Dispose();
        }

        private void EndParts()
        {
            using var parts = Parts;
            Parts = null;
        }
    }
}
