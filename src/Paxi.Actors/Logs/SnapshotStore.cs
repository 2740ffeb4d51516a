using System.Buffers;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Shared;

namespace Paxi.Actors.Logs;

/// <summary>
/// The learner's snapshots. It writes one at a time to the journal, a part after another so that votes get their turn in between, and hands out parts of those that are durable: of the newest, and of one
/// before it as long as somebody downloads that.
/// </summary>
/// <param name="failed">Told the slot of a snapshot that was given up because the state machine threw, and what it threw.</param>
internal sealed class SnapshotStore(
    ReplicaContext context, LogOptions options, Func<TimeSpan> now, Action<long, Exception> failed) : IDisposable
{
    /// <summary>An older snapshot that nobody has asked for in this time goes with the next one.</summary>
    private static readonly TimeSpan KeepTime = TimeSpan.FromSeconds(10);

    /// <summary>Older ones that stay at a time.</summary>
    private const int MaxKept = 4;

    /// <summary>
    /// An older one goes after so many further ones. Between two there is a quarter of the state in the log, or more (<see cref="SnapshotDue"/>), so the log that stays for others has up to four times as much as the state: enough for
    /// whoever downloads a quarter faster than clients write.
    /// </summary>
    private const int MostNewer = 16;

    /// <summary>Nor does it stay longer than that: the log must have room for votes.</summary>
    private const int MostSlots = LogStore.LargestWindow / 2;

    /// <summary>A snapshot with fewer bytes is soon written, whatever clients do.</summary>
    private const long LongBytes = 64 << 20;

    /// <summary>Of the parts that go to the journal together; the votes that wait behind them wait for no more.</summary>
    private const int MostBytesAtOnce = 4 << 20;

    /// <summary>Durable ones, the newest last.</summary>
    private readonly List<Stored> _stored = [];

    private Writing? _writing;

    /// <summary>The slot of the last header that went to the journal; older snapshots may be deleted already.</summary>
    private long _counting;
    private bool _isCountingDamaged;

    /// <summary>Gives snapshots the hash of the log; null where there is no ordered log.</summary>
    public HashedLog? Log { get; init; }

    /// <summary>A repair needs a snapshot that covers this slot; 0 if there was no damage.</summary>
    public long LostSlot { get; private set; }

    /// <summary>The journal lacks a part of what this replica has executed or knows to be decided.</summary>
    public bool NeedsRepair => _stored is [.., { IsDamaged: true }] || DurableSlot < LostSlot;

    /// <summary>Is told when the newest snapshot turns out to be damaged.</summary>
    public Action<string>? Damaged { get; set; }

    /// <summary>Is told when a part cannot be read for another reason than damage.</summary>
    public Action<JournalException>? ReadFailed { get; set; }

    /// <summary>The newest durable snapshot; null if there is none, or it is damaged.</summary>
    public SnapshotHeader? Intact => _stored is [.., { IsDamaged: false } newest] ? newest.Header : null;

    /// <summary>The slot of a snapshot whose parts come from another replica; they stay.</summary>
    public long? Arriving { get; private set; }

    /// <summary>Whether an own snapshot of that slot may count; else it waits for <see cref="Resume"/>. Null: always.</summary>
    public Func<long, bool>? MayCount { get; set; }

    /// <summary>A snapshot is on its way to the disk.</summary>
    public bool IsWriting => _writing is not null;

    /// <summary>One that has more than the log is on its way to the disk; until it is there, the log must not go on behind it.</summary>
    public bool IsInstalling => _writing is { IsInstall: true };

    /// <summary>Of the newest snapshot, durable or on its way; 0 when there is none.</summary>
    public long LastSlot => _writing?.Slot ?? DurableSlot;

    /// <summary>Of the newest durable snapshot; 0 when there is none.</summary>
    public long DurableSlot => _stored is [.., var newest] ? newest.Header.Slot : 0;

    /// <summary>Bytes of the newest durable snapshot.</summary>
    public long DurableLength => _stored is [.., var newest] ? newest.Header.Length : 0;

    /// <summary>The log behind this slot is needed: by this replica, or by one that downloads the snapshot of that slot.</summary>
    public long NeededFrom => _stored is [var oldest, ..] ? oldest.Header.Slot : 0;

    /// <summary>The ballot of the entry in <see cref="NeededFrom"/>.</summary>
    public Ballot NeededFromBallot => _stored is [var oldest, ..] ? oldest.Header.Ballot : Ballot.Zero;

    /// <summary>It is durable, and handed out from now on.</summary>
    /// <param name="chunkBytes">Of its parts, but the last.</param>
    public void Keep(SnapshotHeader header, int chunkBytes)
    {
        _stored.Add(new Stored(header, chunkBytes));
        _counting = header.Slot;
    }

    /// <summary>At a start: the snapshot that counts cannot be read.</summary>
    public void KeepDamaged(SnapshotHeader header, JournalException damage)
    {
        Keep(header, options.ChunkBytes);
        MarkDamaged(_stored[^1], damage.Message);
    }

    /// <summary>The log up to this slot cannot be read, so a snapshot must cover it.</summary>
    public void Lose(long slot) => LostSlot = Math.Max(LostSlot, slot);

    /// <summary>Reads a part of the <see cref="Intact"/> snapshot; null if that fails.</summary>
    public byte[]? ReadPart(int number) => ReadPart(_stored[^1], number);

    /// <summary>
    /// Deletes the parts of damaged snapshots, and of those that were abandoned, also before a restart. These writes go
    /// with the first part of each new snapshot, so that unfinished ones do not pile up.
    /// </summary>
    public List<JournalWrite> DropUnused() => SnapshotJournal.DropAllBut(
        _stored.Where(static stored => !stored.IsDamaged).Select(static stored => stored.Header.Slot)
            .Concat(new[] { _isCountingDamaged ? null : (long?)_counting, Arriving, _writing?.Slot }.OfType<long>()));

    /// <summary>Freezes the state and begins to write it, instead of one that is being written; <see cref="OnPersisted"/> goes on.</summary>
    /// <param name="isInstall">It has more than the log.</param>
    /// <param name="self">Whom the journal answers.</param>
    public void Write(long slot, Ballot ballot, ReplicatedState state, bool isInstall, IActorRef self) =>
        Write(slot, ballot, state.BeginSnapshot, isInstall, self);

    /// <summary>The same, of whatever <paramref name="freeze"/> gives.</summary>
    public void Write(long slot, Ballot ballot, Func<ISnapshotParts> freeze, bool isInstall, IActorRef self)
    {
        Abandon();
        var unused = DropUnused();
        var writing = _writing = new Writing(slot, isInstall, options.ChunkBytes)
        {
            Rows = new SnapshotRows(slot, ballot),
            LogHash = Log?.Hash.At(slot),
        };
        if (Try(slot, () => writing.Parts = freeze(), self))
        {
            WriteNext(writing, self, unused);
        }
    }

    /// <summary>
    /// The log has grown by so many bytes. A long snapshot is written twice as fast: by one part for each commit it would get
    /// the less of the disk the more clients write, and the log, which is cut only behind it, would outgrow the state.
    /// </summary>
    public void KeepPace(long bytes)
    {
        if (_writing is { Rows.Length: >= LongBytes } writing)
        {
            writing.Owed += 2 * bytes;
        }
    }

    /// <summary>Call this before the first chunk of a download is written. Chunks are stored by their slot.</summary>
    public void BeginDownload(long slot)
    {
        if (slot <= Intact?.Slot)
        {
            throw new InvariantException("a download is newer than the stored snapshot",
                $"the chunks of slot {slot} would be written while the snapshot of slot {DurableSlot} is intact");
        }

        Arriving = slot;
    }

    public void EndDownload() => Arriving = null;

    /// <summary>All parts of a downloaded snapshot are handed to the journal: makes it count. <see cref="OnPersisted"/> tells when it does.</summary>
    public void Install(SnapshotHeader header, int chunkBytes, IActorRef self)
    {
        Abandon();
        Arriving = null;
        _writing = new Writing(header.Slot, isInstall: true, chunkBytes);
        Complete(_writing, header, self);
    }

    /// <summary>The slot of the snapshot that is durable by this write; null when the write was another, or not the last.</summary>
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
        _stored.RemoveAll(stored => !writing.Others.Contains(stored));
        _stored.ForEach(static stored => stored.Newer++);
        Keep(header, writing.ChunkBytes);
        return header.Slot;
    }

    /// <summary>One that the journal has got as a whole is durable when the next epoch begins, and the parts of older ones are gone then.</summary>
    public void EndEpoch(IActorRef self)
    {
        if (_writing is { Header: not null } writing)
        {
            OnPersisted(writing, self);
        }
    }

    /// <summary>Has those that are durable from another one, which nobody uses any more.</summary>
    public void Follow(SnapshotStore last)
    {
        _stored.AddRange(last._stored);
        (_counting, _isCountingDamaged, LostSlot) = (last._counting, last._isCountingDamaged, last.LostSlot);
    }

    /// <summary>What <see cref="MayCount"/> says may have changed.</summary>
    public void Resume(IActorRef self)
    {
        if (_writing is { Waits: true } writing)
        {
            WriteNext(writing, self);
        }
    }

    /// <summary>Gives up an own one that the log does not need, unless it counts as soon as the journal has written it.</summary>
    public void AbandonOwn()
    {
        if (_writing is { IsInstall: false, Header: null })
        {
            Abandon();
        }
    }

    public void Dispose() => Abandon();

    /// <summary>Gives up what is being written, and with it the frozen state: there is one at a time.</summary>
    public void Abandon()
    {
        _writing?.Dispose();
        _writing = null;
    }

    /// <summary>Sends a part of a durable snapshot: from where was asked, or the start of the newest when that one is not here.</summary>
    public void Answer(SnapshotRequest request)
    {
        if (NeedsRepair)
        {
            // The log does not continue any snapshot here. Without an answer the peer asks another replica.
            return;
        }

        if (_stored.Find(stored => stored.Header.Slot == request.Slot && !stored.IsDamaged) is not { } asked)
        {
            if (_stored.Count == 0)
            {
                return;
            }

            asked = _stored[^1];
        }

        var header = asked.Header;
        var offset = request.Slot == header.Slot && request.Offset >= 0 && request.Offset < header.Length
            ? request.Offset
            : 0;
        asked.AskedAt = now();
        if (ReadPart(asked, (int)(offset / asked.ChunkBytes)) is { } part)
        {
            if (Log is not null && header.LogHash is { } hash)
            {
                Log.SnapshotsToSend[request.From] = hash;
            }

            context.Links.Send(request.From, new SnapshotChunk(
                context.Self, header.Slot, header.Ballot, offset, header.Length, header.Hash,
                part.AsMemory((int)(offset % asked.ChunkBytes))));
        }
    }

    /// <summary>
    /// Somebody gets the log from this slot on. If snapshots up to there were downloaded, the last of them stays: else the log would be cut off under whoever has installed one, and it would begin again, for ever.
    /// </summary>
    public void Stay(long firstSlot)
    {
        var last = _stored.FindLastIndex(stored => stored.Header.Slot < firstSlot);
        if (_stored.Take(last + 1).Any(static stored => stored.AskedAt is not null))
        {
            _stored[last].AskedAt = now();
        }
    }

    private byte[]? ReadPart(Stored stored, int number)
    {
        try
        {
            var part = SnapshotJournal.ReadChunk(context.Store, stored.Header.Slot, number);
            if (part is null && stored.Header.Slot == _counting)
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

    /// <summary>One that a newer snapshot has replaced needs no repair; it is just not handed out any more.</summary>
    private void MarkDamaged(Stored stored, string cause)
    {
        stored.IsDamaged = true;
        if (stored.Header.Slot == _counting)
        {
            _isCountingDamaged = _writing?.Header is null;
            Lose(stored.Header.Slot);
            Damaged?.Invoke($"the snapshot of slot {stored.Header.Slot} is damaged: {cause}");
        }
    }

    /// <summary>The older snapshots that stay: those that somebody downloads, or gets the log behind, as long as that is bounded.</summary>
    /// <param name="newest">The slot of the one that follows.</param>
    private List<Stored> Wanted(long newest) =>
    [
        .. _stored.Where(static stored => !stored.IsDamaged)
            .Where(stored => stored.AskedAt is { } at && now() - at < KeepTime
                && stored.Newer < MostNewer && newest - stored.Header.Slot < MostSlots).TakeLast(MaxKept),
    ];

    /// <param name="before">Goes to the journal together with the parts.</param>
    private void WriteNext(Writing writing, IActorRef self, List<JournalWrite>? before = null)
    {
        var rows = writing.Rows!;
        if (writing.Parts is null)
        {
            writing.Waits = !writing.IsInstall && MayCount?.Invoke(writing.Slot) == false;
            if (!writing.Waits)
            {
                Complete(writing, rows.End() with { LogHash = writing.LogHash }, self);
            }

            return;
        }

        var writes = new List<JournalWrite>();
        do
        {
            writing.TakeBuffer(writes.Count);
            if (!Try(writing.Slot, writing.Fill, self))
            {
                return;
            }

            if (writing.Parts is not null && writing.Buffer.WrittenCount < options.ChunkBytes)
            {
                // A state machine may write fewer bytes than it is asked for; the parts are found by their length, so this one is filled up in the next turn.
                break;
            }

            writes.Add(rows.Add(writing.Buffer.WrittenMemory));
            writing.Owed = Math.Max(0, writing.Owed - options.ChunkBytes);
        }
        while (writing is { Owed: > 0, Parts: not null }
            && (writes.Count + 1L) * options.ChunkBytes <= MostBytesAtOnce);

        context.Journal.Tell(new Persist(before is null ? writes : [.. before, .. writes], writing), self);
    }

    /// <summary>Reading a state does not change it, so the replica can go on whatever is thrown; and all replicas hold the same, so else all of them would stop.</summary>
    private bool Try(long slot, Action read, IActorRef self)
    {
        try
        {
            read();
            return true;
        }
        catch (Exception fault)
        {
            Abandon();
            if (slot != DurableSlot && slot != Arriving)
            {
                context.Journal.Tell(new Persist([SnapshotJournal.Drop(slot)], slot), self);
            }

            failed(slot, fault);
            return false;
        }
    }

    private void Complete(Writing writing, SnapshotHeader header, IActorRef self)
    {
        // The log may be truncated up to the stored snapshot, so an older one would lose the slots in between. A
        // damaged snapshot is exempt: its repair may install an older one, and then fetch those slots.
        if (header.Slot < Intact?.Slot)
        {
            throw new InvariantException("a snapshot never replaces a newer one",
                $"the snapshot of slot {header.Slot} would replace that of slot {DurableSlot}");
        }

        (writing.Header, _counting, _isCountingDamaged) = (header, header.Slot, false);
        if (!writing.IsInstall)
        {
            // Else the log does not go on behind them.
            writing.Others = Wanted(header.Slot);
        }

        var slots = writing.Others.Select(static stored => stored.Header.Slot);
        var writes = SnapshotJournal.Complete(header, Arriving is { } slot ? slots.Append(slot) : slots);
        context.Journal.Tell(new Persist(writes, writing), self);
    }

    private sealed class Stored(SnapshotHeader header, int chunkBytes)
    {
        public SnapshotHeader Header { get; } = header;

        public int ChunkBytes { get; } = chunkBytes;

        public TimeSpan? AskedAt { get; set; }

        public bool IsDamaged { get; set; }

        /// <summary>How many were made since.</summary>
        public int Newer { get; set; }
    }

    private sealed class Writing(long slot, bool isInstall, int chunkBytes) : IDisposable
    {
        /// <summary>One for each of the parts that go to the journal together.</summary>
        private readonly List<ArrayBufferWriter<byte>> _buffers = [];

        public long Slot { get; } = slot;

        /// <summary>Null when all parts are on their way already.</summary>
        public SnapshotRows? Rows { get; init; }

        public LogHash? LogHash { get; init; }

        public bool IsInstall { get; } = isInstall;

        public int ChunkBytes { get; } = chunkBytes;

        /// <summary>Of the part that is being filled.</summary>
        public ArrayBufferWriter<byte> Buffer { get; private set; } = new();

        /// <summary>Bytes by which it lags behind the pace of the log.</summary>
        public long Owed { get; set; }

        /// <summary>What is still to be written.</summary>
        public ISnapshotParts? Parts { get; set; }

        /// <summary>All parts are written, and it may not count yet.</summary>
        public bool Waits { get; set; }

        /// <summary>It is on its way to the disk, behind all parts.</summary>
        public SnapshotHeader? Header { get; set; }

        /// <summary>Older ones that stay when it is durable.</summary>
        public List<Stored> Others { get; set; } = [];

        /// <summary>For the part with that place among those of this turn; the journal is done with those of the turn before.</summary>
        public void TakeBuffer(int place)
        {
            if (place == 0 && Buffer.WrittenCount < ChunkBytes)
            {
                // It goes on with the part that was left unfilled.
                _buffers.Remove(Buffer);
                _buffers.Insert(0, Buffer);
                return;
            }

            if (place == _buffers.Count)
            {
                _buffers.Add(new ArrayBufferWriter<byte>());
            }

            Buffer = _buffers[place];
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
