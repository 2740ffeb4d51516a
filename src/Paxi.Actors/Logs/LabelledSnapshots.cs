using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>
/// Snapshots for a protocol without a total order, such as EPaxos. Replicas that execute in different orders have
/// different snapshots. Each replica therefore numbers its own, a label describes their contents, and a download uses a
/// single peer. Snapshots are written and sent in chunks while execution continues. They occupy table 3 of the journal,
/// and the key "snapshot" of table 1.
/// </summary>
public sealed class LabelledSnapshots : IDisposable
{
    /// <summary>The maximum size of a label, in bytes.</summary>
    public const int MaxLabelBytes = 64 << 20;

    /// <summary>An idle download is abandoned after this time or four retransmit intervals, if longer.</summary>
    private static readonly TimeSpan DownloadTimeout = TimeSpan.FromSeconds(3);

    private readonly ReplicaContext _context;
    private readonly LogOptions _options;
    private readonly ReplicatedState _state;
    private readonly ILabelledState _learner;
    private readonly IActorRef _self;
    private readonly ITimeProvider _clock;
    private readonly ILoggingAdapter _log;
    private readonly SnapshotStore _store;
    private readonly JournalRepair _repair;
    private readonly SnapshotSchedule _schedule;

    /// <summary>The labels of the stored and pending snapshots, by snapshot number.</summary>
    private SortedDictionary<long, byte[]> _labels = [];

    /// <summary>Increases with each batch and each snapshot. The store uses it in place of a slot.</summary>
    private long _number;

    private Incoming? _incoming;

    /// <param name="actor">The learner's context. It must pass unknown messages to <see cref="Handle"/>.</param>
    public LabelledSnapshots(
        ReplicaContext context, LogOptions options, ReplicatedState state, ILabelledState learner, IActorContext actor)
    {
        (_context, _options, _state, _learner) = (context, options, state, learner);
        (_self, _clock, _log) = (actor.Self, actor.System.Clock(), actor.GetLogger());
        SnapshotJournal.Reserve(context.Journal);
        _store = new SnapshotStore(context, options, () => _clock.MonotonicClock, OnFailed)
        {
            EstimateBytes = () => IWrappedMachine.StoreWithin(state.Machine)?.EstimatedSnapshotBytes ?? 0,
        };
        context.DiskBudget.Reserve(() => _store.ReservedBytes);
        _repair = new JournalRepair(context, options, _store, actor, Repair);
        _schedule = new SnapshotSchedule(
            options, context.Quorums.IndexOf(context.Self), context.Members.Length, isOnDisk: false);
    }

    /// <summary>Whether a snapshot is being written or downloaded, so that no other can begin.</summary>
    public bool IsBusy => _store.IsWriting || IsDownloading;

    /// <summary>Whether a download is running. If so, call <see cref="AskAgain"/> periodically.</summary>
    public bool IsDownloading => _incoming is not null;

    /// <summary>Registers the messages of a download.</summary>
    /// <param name="firstTag">The first of two consecutive message tags.</param>
    /// <param name="role">The learner's name.</param>
    public static void Register(WireRegistry registry, byte firstTag, string role) =>
        LogWire.RegisterSnapshots(registry, firstTag, role);

    /// <summary>Restores the state from the journal's snapshot at startup.</summary>
    /// <returns>Its label; null when there is none.</returns>
    /// <exception cref="JournalException">The snapshot cannot be read.</exception>
    public byte[]? Open()
    {
        _repair.Start();
        if (SnapshotJournal.ReadHeader(_context.Store) is not { } header)
        {
            return null;
        }

        using var target = new LabelledTarget(_state.BeginRestore());
        _store.Keep(header, SnapshotJournal.Restore(_context.Store, header, target));
        return _labels[_number = header.Slot] = target.Label!;
    }

    /// <summary>Replaces <see cref="Open"/> if the state was kept from the previous epoch.</summary>
    /// <returns>The label of the newest durable snapshot; null when there is none.</returns>
    public byte[]? Follow(LabelledSnapshots last)
    {
        _store.Follow(last._store);
        _repair.Start();
        _schedule.Follow(last._schedule);
        (_labels, _number) = (last._labels, last._number);
        return _labels.GetValueOrDefault(_store.DurableSlot);
    }

    /// <summary>Prepares for the next epoch, whose learner calls <see cref="Follow"/>.</summary>
    public void EndEpoch()
    {
        _store.EndEpoch(_self);
        if (_store.IsWriting)
        {
            _schedule.GiveUp();
        }
    }

    /// <summary>Counts an executed batch as one slot, and returns whether a snapshot is due.</summary>
    public bool Count(Batch batch)
    {
        var entry = new LogEntry(++_number, Ballot.Zero, batch);
        _store.KeepPace(entry.Size);
        return _schedule.IsDue(entry, _store.LastSlot, _store.DurableLength);
    }

    /// <summary>Begins to write the present state, unless it <see cref="IsBusy"/> or the disk is full.</summary>
    public void Write()
    {
        if (!IsBusy && _store.HasRoomForNext(_log))
        {
            var label = _labels[++_number] = _learner.Label();
            _schedule.Begin();
            _store.Write(
                _number, Ballot.Zero, () => new LabelledParts(label, _state.BeginSnapshot()), isInstall: false, _self);
        }
    }

    /// <summary>Sends the first chunk of the newest durable snapshot. The peer may request the rest.</summary>
    public void Offer(ReplicaId peer) => _store.Answer(new SnapshotRequest(peer, 0, 0));

    /// <summary>
    /// Retains a downloaded snapshot for a limited time, because a peer still fetches the commands after it.
    /// </summary>
    public void Stay() => _store.RetainFor(_store.NeededFrom + 1);

    /// <summary>Handles downloads, timers and the journal's replies. Returns false for other messages.</summary>
    public bool Handle(object message)
    {
        switch (message)
        {
            case SnapshotRequest request:
                _store.Answer(request);
                return true;
            case SnapshotChunk chunk:
                OnChunk(chunk);
                return true;
            case Persisted { Token: ChunkWritten part }:
                part.Arrival.Download.Durable += part.Bytes;
                RequestChunks();
                return true;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                return true;
            default:
                return _repair.Handle(message);
        }
    }

    /// <summary>Requests overdue chunks again, or abandons a download that has timed out.</summary>
    public void AskAgain()
    {
        if (_incoming is not { Arrival.Download.IsAnswered: false } incoming)
        {
            return;
        }

        var silence = _clock.MonotonicClock - _context.Saturation.TimeoutStart(incoming.HeardAt);
        if (silence > DownloadTimeout && silence > 4 * _options.RetransmitInterval)
        {
            EndDownload();
        }
        else if (silence >= _options.RetransmitInterval * (1 << incoming.Retries))
        {
            incoming.Retries++;
            incoming.Arrival.Download.AskAgain();
            RequestChunks();
        }
    }

    /// <summary>Abandons the snapshots that are being written or downloaded.</summary>
    public void Dispose()
    {
        EndDownload();
        _repair.Dispose();
        _store.Dispose();
    }

    /// <summary>
    /// Repairs damage from memory. Damage that is found at startup cannot be repaired: the label is lost with the
    /// snapshot, and only the label says which votes the replica has deleted.
    /// </summary>
    private void Repair()
    {
        if (!IsDownloading && _repair.TryBeginWrite())
        {
            Write();
        }
    }

    private void OnFailed(long number, Exception fault)
    {
        _schedule.Fail(number);
        _labels.Remove(number);
        _log.Error("A snapshot failed, so the journal grows until one succeeds: {0}: {1}",
            fault.GetType().Name, fault.Message.ReplaceLineEndings(" "));
    }

    private void OnPersisted(object token)
    {
        if (_store.OnPersisted(token, _self) is not { } number)
        {
            return;
        }

        foreach (var obsolete in _labels.Keys.TakeWhile(kept => kept < _store.NeededFrom).ToArray())
        {
            _labels.Remove(obsolete);
        }

        _learner.Stored(_labels[number], _labels[_store.NeededFrom]);
    }

    private void OnChunk(SnapshotChunk chunk)
    {
        if (!_store.HasRoomFor(chunk, _log))
        {
            return;
        }

        var isNewer = _incoming?.Peer == chunk.From && chunk.Slot > _incoming.Arrival.Download.Slot;
        if (chunk is { Offset: 0, Bytes.IsEmpty: false } && (!IsBusy || isNewer))
        {
            EndDownload();
            DropAbandoned();
            var target = new LabelledTarget(_state.BeginRestore());
            var arrival = new SnapshotArrival(new SnapshotDownload(chunk), target, ++_number);
            _store.BeginDownload(_number);
            _incoming = new Incoming(chunk.From, arrival, target);
        }

        if (_incoming?.Peer != chunk.From || !_incoming.Arrival.Download.IsValid(chunk))
        {
            return;
        }

        try
        {
            AddChunk(_incoming, chunk);
        }
        catch (WireFormatException damage)
        {
            _log.Warning("Refused a snapshot from {0}: {1}", chunk.From, damage.Message);
            EndDownload();
        }
    }

    /// <summary>Deletes the chunks of abandoned downloads, which would pile up until one succeeds.</summary>
    private void DropAbandoned() =>
        _context.Journal.Tell(new Persist([SnapshotJournal.DropAbove(_store.DurableSlot)], _number), _self);

    private void AddChunk(Incoming incoming, SnapshotChunk chunk)
    {
        var arrival = incoming.Arrival;
        (incoming.HeardAt, incoming.Retries) = (_clock.MonotonicClock, 0);
        foreach (var part in arrival.Download.Take(chunk))
        {
            _context.Journal.Tell(new Persist([arrival.Add(part)], new ChunkWritten(arrival, part.Length)), _self);
        }

        if (incoming.Target.Label is { } label && !_learner.Wants(label))
        {
            EndDownload();
        }
        else if (arrival.Download.IsComplete)
        {
            var header = arrival.Complete();
            _schedule.Begin();
            _store.Install(header, arrival.Download.ChunkBytes, _self);
            EndDownload();
            _learner.Restored(_labels[header.Slot] = incoming.Target.Label!);
        }

        RequestChunks();
    }

    private void RequestChunks()
    {
        foreach (var offset in _incoming?.Arrival.Download.Due() ?? [])
        {
            _context.Links.Send(
                _incoming!.Peer, new SnapshotRequest(_context.Self, _incoming.Arrival.Download.Slot, offset));
        }
    }

    private void EndDownload()
    {
        _incoming?.Arrival.Dispose();
        _incoming = null;
        _store.EndDownload();
    }

    private sealed record Incoming(ReplicaId Peer, SnapshotArrival Arrival, LabelledTarget Target)
    {
        public TimeSpan HeardAt { get; set; }

        public int Retries { get; set; }
    }
}
