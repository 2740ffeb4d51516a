using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Journal;

/// <summary>
/// Writes to the journal with group commit. One commit runs at a time, and the requests that arrive meanwhile share the
/// next one. A single request therefore never waits, and concurrent requests share a sync.
/// <para>
/// Each <see cref="Persist"/> is answered with <see cref="Persisted"/> when it is durable, in request order. Roles rely
/// on that order: an answer also confirms all earlier writes. After an error, the contents of the disk are unknown, so
/// the actor sends <see cref="JournalFailed"/> once and confirms nothing more. The roles limit their pending writes,
/// which bounds the queue.
/// </para>
/// </summary>
internal sealed class JournalActor : UntypedActor
{
    /// <summary>The size of keys and values at which a commit takes no further request.</summary>
    public const long BytesPerCommit = 4 * 1024 * 1024;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IJournalStore _store;
    private readonly IActorRef _replica;
    private readonly SyncTimer? _syncTimer;

    /// <summary>Null outside of a replica, where nobody handles <see cref="JournalFull"/>.</summary>
    private readonly IMeasuredStore? _disk;
    private readonly Queue<Request> _waiting = new();
    private readonly List<Request> _inFlight = [];
    private long _inFlightRecords;
    private long _inFlightBytes;
    private long _commitNumber;
    private long _commits;
    private long _records;
    private long _bytes;
    private JournalException? _fault;

    private JournalActor(IJournalStore store, IActorRef replica, SyncTimer? timer)
    {
        _store = store;
        _replica = replica;
        _syncTimer = timer;
        _disk = timer is null ? null : store as IMeasuredStore;
    }

    /// <param name="store">The store. The caller disposes of it after the actor has stopped.</param>
    /// <param name="replica">The actor that receives <see cref="JournalFailed"/>.</param>
    public static Props Props(IJournalStore store, IActorRef replica) => Props(store, replica, timer: null);

    internal static Props Props(IJournalStore store, IActorRef replica, SyncTimer? timer) =>
        Akka.Actor.Props.CreateBy(new Producer(store, replica, timer));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Persist persist when _fault is null:
                _waiting.Enqueue(new Request(persist, Sender));
                CommitWaiting();
                break;
            case Persist:
                break;
            case CommitEnded ended when ended.Call == _commitNumber && _inFlight.Count > 0:
                CompleteCommit(ended.Fault);
                CommitWaiting();
                break;
            case CommitEnded:
                break;
            case StatusQuery:
                Sender.Tell(Status(), Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Commits until the queue is empty or a commit is pending. Synchronous commits need no message.</summary>
    private void CommitWaiting()
    {
        while (_inFlight.Count == 0 && _waiting.Count > 0 && _fault is null)
        {
            var writes = TakeBatch();
            if (_disk?.Space is { } space && _inFlightBytes > space.RoomForVotes)
            {
                // After a failed write, RocksDB would take no other until the process restarts.
                var reason = DiskSpace.Lacks(_inFlightBytes - space.RoomForWrites, "further votes");
                Stop(new JournalException(reason), new JournalFull(reason));
                return;
            }

            var call = new CommitCall(Self, ++_commitNumber);
            _syncTimer?.Begin(hasWrites: writes.Count > 0);
            try
            {
                _store.Commit(writes, call.Done);
            }
            catch (Exception cause) when (cause is not JournalException)
            {
                CompleteCommit(new JournalException($"the journal cannot write: {cause.Message}", cause));
                return;
            }
            catch (JournalException fault)
            {
                CompleteCommit(fault);
                return;
            }

            if (call.TryMarkPending())
            {
                return;
            }

            CompleteCommit(call.Fault);
        }
    }

    /// <summary>Moves at least one request into the next commit, and more up to its size limit.</summary>
    private IReadOnlyList<JournalWrite> TakeBatch()
    {
        _inFlightRecords = 0;
        _inFlightBytes = 0;
        do
        {
            var request = _waiting.Dequeue();
            _inFlight.Add(request);
            _inFlightRecords += request.Persist.Writes.Count;
            _inFlightBytes += JournalRecord.Size(request.Persist.Writes);
        }
        while (_waiting.Count > 0 && _inFlightBytes < BytesPerCommit);

        if (_inFlight.Count == 1)
        {
            return _inFlight[0].Persist.Writes;
        }

        var writes = new List<JournalWrite>((int)_inFlightRecords);
        foreach (var request in _inFlight)
        {
            writes.AddRange(request.Persist.Writes);
        }

        return writes;
    }

    private void CompleteCommit(JournalException? fault)
    {
        if (fault is not null)
        {
            Fail(fault);
            return;
        }

        _syncTimer?.End();
        _commits++;
        _records += _inFlightRecords;
        _bytes += _inFlightBytes;
        foreach (var request in _inFlight)
        {
            request.Sender.Tell(new Persisted(request.Persist.Token), Self);
        }

        _inFlight.Clear();
    }

    private void Fail(JournalException fault)
    {
        _log.Error("The journal has failed and accepts no more requests: {0}", fault.Message);
        Stop(fault, new JournalFailed(fault));
    }

    private void Stop(JournalException fault, object notice)
    {
        _fault = fault;
        _inFlight.Clear();
        _waiting.Clear();
        _replica.Tell(notice, Self);
    }

    private RoleStatus Status()
    {
        var mean = _commits == 0 ? 0 : (double)_records / _commits;
        return new RoleStatus(KernelRoles.Journal,
        [
            new("volatile", _store.IsVolatile ? "true" : "false"),
            new("commits", _commits.ToString(CultureInfo.InvariantCulture)),
            new("records_per_commit", mean.ToString("0.0", CultureInfo.InvariantCulture)),
            new("bytes", _bytes.ToString(CultureInfo.InvariantCulture)),
            new("waiting", (_waiting.Count + _inFlight.Count).ToString(CultureInfo.InvariantCulture)),
            new(StatusKeys.SyncAge,
                ((long)(_syncTimer?.Age.TotalMilliseconds ?? 0)).ToString(CultureInfo.InvariantCulture)),
            new("fault", _fault?.Message ?? "none"),
        ]);
    }

    private readonly record struct Request(Persist Persist, IActorRef Sender);

    /// <summary>The commit with this number has completed asynchronously.</summary>
    private sealed record CommitEnded(long Call, JournalException? Fault)
        : INoSerializationVerificationNeeded, IDeadLetterSuppression;

    /// <summary>
    /// Receives the completion of one commit, which may race with the return from <see cref="IJournalStore.Commit"/>. A
    /// compare-and-swap decides which came first, so the completion is handled exactly once: directly if it came first,
    /// and otherwise as a message.
    /// </summary>
    private sealed class CommitCall(IActorRef journal, long number)
    {
        private const int InCall = 0;
        private const int Returned = 1;
        private const int Ended = 2;
        private int _state;

        public JournalException? Fault { get; private set; }

        /// <summary>Records that the store's call has returned. False if the commit has completed already.</summary>
        public bool TryMarkPending() => Interlocked.CompareExchange(ref _state, Returned, InCall) != Ended;

        public void Done(JournalException? fault)
        {
            if (Volatile.Read(ref _state) == InCall)
            {
                Fault = fault;
                if (Interlocked.CompareExchange(ref _state, Ended, InCall) == InCall)
                {
                    return;
                }
            }

            journal.Tell(new CommitEnded(number, fault), ActorRefs.NoSender);
        }
    }

    private sealed class Producer(IJournalStore store, IActorRef replica, SyncTimer? timer) : IIndirectActorProducer
    {
        public Type ActorType => typeof(JournalActor);

        public ActorBase Produce() => new JournalActor(store, replica, timer);

        public void Release(ActorBase actor)
        {
        }
    }
}
