using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Makes the executed slots durable, so that the acceptor can delete their votes. It writes slices of a bounded size,
/// and reports them to the acceptor and the sync role. Most slots go to the <see cref="ExecutedLog"/>. An object with
/// any other change is dirty, until a checkpoint writes its state. A checkpoint of the dirty objects begins:
/// <list type="bullet">
/// <item>after the configured number of slots or bytes;</item>
/// <item>after a delay, when many objects are dirty, a state was fetched, a slot was too large for the log, or results
/// have expired;</item>
/// <item>earlier on a disk with little room;</item>
/// <item>when the acceptor asks, so that it can delete votes;</item>
/// <item>while the sync role waits for slots to become durable;</item>
/// <item>on a <see cref="CheckpointRequest"/>, and when the epoch ends.</item>
/// </list>
/// It pauses while the disk has no room, and requests then fail. The votes that it would replace stay in the journal.
/// </summary>
/// <param name="self">The learner, which passes the journal's answers to <see cref="OnPersisted"/>.</param>
internal sealed class Checkpointer(
    ReplicaContext context, WPaxosOptions options, ExecutedObjects objects, ExecutedLog log, IActorRef self)
{
    /// <summary>Only one slice of this many objects is written at a time, so that votes are not starved.</summary>
    private const int MaxPerSlice = 512;

    private const int MaxSliceBytes = 1 << 20;

    /// <summary>The limit for the objects in <see cref="WriteAtEnd"/>, during which no request is served.</summary>
    private const int MaxAtEnd = 4096;

    /// <summary>
    /// After a power failure, every dirty object must be decided again. This many dirty objects therefore cause a
    /// checkpoint. It begins after <see cref="s_maxDelay"/>, which limits how often busy objects are written.
    /// </summary>
    private const int ManyObjects = 2048;

    private const int MaxRequesters = 16;

    /// <summary>
    /// The votes that no checkpoint covers may take the room on the disk divided by this number. After a restart of all
    /// replicas, each of them is written again, once for each replica that proposes it.
    /// </summary>
    private const int DiskDivisor = 8;

    private static readonly TimeSpan s_maxDelay = TimeSpan.FromSeconds(2);

    private readonly LearnerTable _table = objects.Table;
    private readonly Queue<ObjectKey> _dirty = new();

    /// <summary>
    /// The actors that wait for the running checkpoint. If there are too many, the oldest is dropped.
    /// </summary>
    private readonly Queue<(IActorRef Actor, CheckpointRequest Request)> _requesters = new();

    /// <summary>The slots that the sync role waits for, by token. Each old voter has at most one entry.</summary>
    private readonly SortedDictionary<long, Dictionary<ObjectKey, long>> _awaitedSlots = [];
    private readonly Func<long> _storeBytes = () => context.QuotaUsage.Used;

    /// <summary>The requester that waits for the executed log to be truncated. A replica has one compactor.</summary>
    private IActorRef? _compactor;
    private Slice? _writing;
    private int _leftToWrite;
    private long _unloggedSlots;
    private long _unloggedBytes;

    /// <summary>Whether a checkpoint is due as soon as any object is dirty.</summary>
    private bool _isWanted;

    /// <summary>When a checkpoint is due because of unlogged slots, a fetched state, or expired results.</summary>
    private TimeSpan? _rewriteAt;

    /// <summary>Whether the disk has room to store new slots twice: in the log, and later in checkpoints.</summary>
    private bool _hasRoomForLog = true;

    public int DirtyCount => _dirty.Count;

    /// <summary>Estimates the size of the dirty states from the commands that have changed them.</summary>
    public long DirtyBytes { get; private set; }

    public void OnExecuted(Proposal proposal, TimeSpan now)
    {
        if (!_hasRoomForLog)
        {
            OnUnlogged(proposal.Place, proposal.Size, now);
        }
        else if (!log.TryAdd(proposal, context.Epoch.Number, now))
        {
            // A replica that was not asked to vote has this slot, and the object's later ones, only in memory.
            OnUnlogged(proposal.Place, proposal.Size, now);
            _rewriteAt ??= now + options.ResultRetention;
        }
    }

    /// <summary>
    /// Schedules a checkpoint of a fetched state. Until then, a backup from this journal lacks that state and all later
    /// slots of the object, because the journal has no votes for the missed slots.
    /// </summary>
    public void OnFetched(Place place, long bytes, TimeSpan now)
    {
        OnUnlogged(place, bytes, now);
        RewriteSoon(now);
    }

    /// <summary>
    /// Schedules a checkpoint that removes the expired results from the journal too. A checkpoint writes all dirty
    /// objects, so expiry causes at most one per retention period.
    /// </summary>
    public void OnResultsExpired(ObjectKey key, TimeSpan now)
    {
        if (_hasRoomForLog && !_table.IsDirty(key))
        {
            log.MarkBehind(key, now);
            return;
        }

        MarkDirty(_table.Find(key));
        _rewriteAt ??= now + options.ResultRetention;
    }

    /// <summary>Begins the delayed writes whose time has come.</summary>
    public void RewriteIfDue(TimeSpan now)
    {
        _isWanted |= _rewriteAt <= now;
        log.OnTime(now);
        WriteIfDue();
    }

    /// <summary>
    /// Begins a checkpoint for the acceptor. If one is running, the request is dropped: that checkpoint may free enough
    /// votes, and otherwise the acceptor asks again.
    /// </summary>
    public void OnWanted()
    {
        var isRunning = _writing is { HasDirty: true };
        _isWanted = !isRunning;
        log.RequestRecord();
        WriteIfDue();
    }

    /// <summary>Extends the running checkpoint, or begins one, so that it covers all that is executed now.</summary>
    public void OnRequest(CheckpointRequest request, IActorRef requester)
    {
        if (_requesters.Count == MaxRequesters)
        {
            _requesters.Dequeue();
        }

        _requesters.Enqueue((requester, request));
        _leftToWrite = _dirty.Count;
        log.RequestRecord();
        WriteIfDue();
    }

    /// <summary>Tells the sync role when the durable states have reached these slots.</summary>
    public void AwaitDurable(Cover cover)
    {
        var open = _awaitedSlots[cover.Token] = [];
        var writing = log.Unwritten.Concat(_writing?.Places ?? []).Select(static place => place.Object).ToHashSet();
        foreach (var place in cover.Places)
        {
            if (_table.Executed(place.Object) < place.Slot || _table.IsDirty(place.Object)
                || writing.Contains(place.Object))
            {
                open[place.Object] = place.Slot;
            }
        }

        ReportDurable(new Slice([], Bytes: 0, HasDirty: false));
        WriteIfDue();
    }

    public void WriteIfDue()
    {
        if (_writing is not null)
        {
            return;
        }

        AnswerRequesters();
        if (_leftToWrite == 0 && IsDue())
        {
            (_unloggedSlots, _unloggedBytes, _leftToWrite, _isWanted, _rewriteAt) = (0, 0, _dirty.Count, false, null);
        }

        _hasRoomForLog = context.DiskBudget.Fits(DiskDivisor * (log.Bytes + MaxSliceBytes));
        if (log.IsLong(_storeBytes) || !_hasRoomForLog)
        {
            log.RequestCut();
        }

        if (_leftToWrite > 0 || log.IsWriteDue || (_awaitedSlots.Count > 0 && log.Unwritten.Count > 0))
        {
            WriteSlice();
        }
    }

    private void OnUnlogged(Place place, long bytes, TimeSpan now)
    {
        MarkDirty(place);
        _unloggedSlots++;
        _unloggedBytes += bytes;
        DirtyBytes += bytes;

        // Only changes since the last checkpoint began count, and not the objects that it has yet to write.
        if (Math.Min(_unloggedSlots, _dirty.Count - _leftToWrite) >= ManyObjects)
        {
            RewriteSoon(now);
        }
    }

    private void RewriteSoon(TimeSpan now) =>
        _rewriteAt = _rewriteAt < now + s_maxDelay ? _rewriteAt : now + s_maxDelay;

    /// <summary>The request's own type serves as the reply. Call this only while no slice is being written.</summary>
    private void AnswerRequesters()
    {
        while (_leftToWrite == 0 && !log.IsRecordOverdue && _requesters.TryDequeue(out var requester))
        {
            if (requester.Request.Compacts)
            {
                _compactor = requester.Actor;
                log.RequestCut();
            }
            else
            {
                requester.Actor.Tell(new CheckpointRequest(), self);
            }
        }

        if (_compactor is not null && !log.HasCutToDo)
        {
            context.Role(WPaxosRoles.Acceptor).Tell(CutVoteLog.Instance, self);
            _compactor.Tell(new CheckpointRequest(), self);
            _compactor = null;
        }
    }

    private bool IsDue()
    {
        if (_unloggedSlots >= options.SnapshotEverySlots || _unloggedBytes >= options.SnapshotEveryBytes)
        {
            return true;
        }

        var isAwaited = _isWanted || _awaitedSlots.Count > 0;
        if (isAwaited && _dirty.Count > 0)
        {
            return true;
        }

        // The disk must keep room to write the uncovered votes again after a restart.
        return DirtyBytes >= MaxSliceBytes && !context.DiskBudget.Fits(DiskDivisor * DirtyBytes);
    }

    public void OnPersisted(object token)
    {
        if (ReferenceEquals(token, _writing) && _writing is { } slice)
        {
            _writing = null;
            if (slice.Places.Count > 0)
            {
                context.Role(WPaxosRoles.Acceptor).Tell(new Checkpointed(slice.Places), self);
            }

            ReportDurable(slice);
            WriteIfDue();
        }
    }

    /// <summary>
    /// Writes one slice when the epoch ends. In the next epoch, an owner proposes every slot again that no checkpoint
    /// covers, and requests wait for that, so this write shortens the pause. The write also deletes the covered votes,
    /// because the acceptor is stopping.
    /// </summary>
    public void WriteAtEnd()
    {
        var (places, writes) = TakeDirty(Math.Min(_dirty.Count, MaxAtEnd));
        foreach (var place in places)
        {
            writes.Add(WPaxosJournal.DeleteVotes(place.Object, place.Slot));
        }

        log.WriteRecord(writes, places);
        if (writes.Count > 0)
        {
            context.Journal.Tell(new Persist(writes, this), self);
        }
    }

    /// <summary>Writes every changed state. The next acceptor deletes the votes that they cover.</summary>
    public void WriteAllAtEnd(IReadOnlySet<ObjectKey>? except = null)
    {
        List<JournalWrite> record = [];
        log.WriteRecord(record, places: []);
        if (record.Count > 0)
        {
            context.Journal.Tell(new Persist(record, this), self);
        }

        var wanted = _dirty.Where(key => except?.Contains(key) != true).ToList();
        _dirty.Clear();
        wanted.ForEach(_dirty.Enqueue);
        while (_dirty.Count > 0)
        {
            context.Journal.Tell(new Persist(TakeDirty(_dirty.Count).Writes, this), self);
        }
    }

    /// <summary>Queues the object for the next checkpoint.</summary>
    /// <param name="place">Its last executed slot, so only the row's flag changes.</param>
    private void MarkDirty(Place place)
    {
        if (_table.Advance(place, isDirty: true))
        {
            _dirty.Enqueue(_table.Intern(place.Object));
        }
    }

    private void WriteSlice()
    {
        // A slice is small beside the reserve, so it is enough that any room is left.
        if (context.DiskBudget.FindShortage(0) is { } shortage)
        {
            while (_requesters.TryDequeue(out var refused))
            {
                refused.Actor.Tell(new CheckpointFailed(shortage), self);
            }

            _compactor?.Tell(new CheckpointFailed(shortage), self);
            _compactor = null;
            return;
        }

        var (places, writes) = TakeDirty(Math.Min(_leftToWrite, MaxPerSlice));
        _leftToWrite -= places.Count;
        var hasDirty = places.Count > 0;
        log.WriteRecord(writes, places);
        log.ContinueCut(writes, context.Epoch.Number, places.Count, MaxSliceBytes, CheckpointAt);
        _writing = new Slice(places, writes.Sum(static write => write.Value.Length), hasDirty);
        context.Journal.Tell(new Persist(writes, _writing), self);
    }

    private JournalWrite CheckpointAt(Place place) =>
        WPaxosJournal.State(place, objects.States, objects.HeaderOf(place.Object));

    /// <summary>Takes the states of the objects that have been dirty longest, and marks those objects clean.</summary>
    private (List<Place> Places, List<JournalWrite> Writes) TakeDirty(int max)
    {
        var (places, writes, bytes) = (new List<Place>(), new List<JournalWrite>(), 0);
        while (places.Count < max && bytes < MaxSliceBytes)
        {
            var place = _table.Clean(_dirty.Dequeue());
            var write = CheckpointAt(place);
            bytes += write.Value.Length;
            log.OnCheckpoint(write.Value.Length);
            places.Add(place);
            writes.Add(write);
        }

        // Overwrites make the states smaller than the commands, so the estimate falls at least in proportion.
        var proportionalBytes = DirtyBytes * _dirty.Count / Math.Max(1, _dirty.Count + places.Count);
        DirtyBytes = Math.Clamp(DirtyBytes - bytes, 0, proportionalBytes);
        return (places, writes);
    }

    private void ReportDurable(Slice durable)
    {
        if (_awaitedSlots.Count == 0)
        {
            return;
        }

        foreach (var (token, open) in _awaitedSlots.ToArray())
        {
            var openBefore = open.Count;
            foreach (var place in durable.Places)
            {
                if (open.TryGetValue(place.Object, out var slot) && place.Slot >= slot)
                {
                    open.Remove(place.Object);
                }
            }

            if (open.Count < openBefore)
            {
                context.Role(WPaxosRoles.Sync).Tell(new CoverAdvanced(durable.Bytes), self);
            }

            if (open.Count == 0)
            {
                _awaitedSlots.Remove(token);
                context.Role(WPaxosRoles.Sync).Tell(new CoverReached(token), self);
            }
        }
    }

    /// <summary>A batch of journal writes that is not durable yet.</summary>
    /// <param name="Places">The slots that it makes durable.</param>
    /// <param name="HasDirty">Whether it is part of a checkpoint of the dirty objects.</param>
    private sealed record Slice(IReadOnlyList<Place> Places, int Bytes, bool HasDirty);
}
