using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Simple;

/// <summary>
/// A replica of a protocol in which a leader orders all commands in one log. The protocol elects the
/// <see cref="Leader"/>, replicates the <see cref="Log"/> and commits its entries. Paxi's runtime (the "kernel")
/// forwards requests to the leader, batches them, executes each exactly once, and provides snapshots, watches, leases
/// and locks.
/// </summary>
/// <typeparam name="TState">
/// A sealed record of what must survive a crash besides the log, such as the term and the vote. It may have the same
/// field types as a <see cref="Message"/>. Stored records become unreadable if its fields change.
/// </typeparam>
public abstract class LogReplica<TState> : SimpleReplica, ILogReplica
    where TState : class
{
    private static readonly byte[] s_stateKey = "simple-state"u8.ToArray();

    private TState _state;
    private LeaderQueues _queues = null!;

    /// <summary>Null unless the protocol implements <see cref="ITransfersLeadership"/>.</summary>
    private LeaderHandover? _handover;
    private bool _isInstalling;
    private bool _isServeQueued;
    private TimeSpan _proposedAt;

    /// <param name="initial">The <see cref="State"/> of a replica with an empty disk.</param>
    protected LogReplica(TState initial) => _state = initial;

    /// <summary>The durable state. An assignment persists it: <c>State = State with { Term = 5 };</c></summary>
    public TState State
    {
        get => _state;
        protected set
        {
            _state = value;
            Outbox.Write(JournalWrite.Put(LogJournal.StateTable, s_stateKey, StoredRecord.Write(value)));
        }
    }

    /// <summary>This replica's log.</summary>
    public ReplicatedLog Log { get; private set; } = null!;

    /// <summary>
    /// The highest term (view, ballot number) that this replica knows. It never decreases, so keep it in
    /// <see cref="State"/>.
    /// </summary>
    public abstract long Term { get; }

    /// <summary>The leader of <see cref="Term"/>, or null while none is known. Client requests go there.</summary>
    public ReplicaId? Leader { get; protected set; }

    /// <summary>Whether this replica is the <see cref="Leader"/>.</summary>
    public bool IsLeader => Leader == Id;

    /// <summary>
    /// False while the replica could not serve clients, because it installs a snapshot, repairs its state or has a
    /// full log. It should not start an election then, but may vote.
    /// </summary>
    protected bool CanLead => !_isInstalling && Log.HasRoom;

    /// <summary>The setting <c>paxi.batch.pipeline</c>: how many entries may be uncommitted at a time.</summary>
    protected int Pipeline => Options.Pipeline;

    private bool CanPropose => IsLeader && !_queues.Proposals.IsEmpty && HasRoomForEntry && !IsHandingOver;

    private bool HasRoomForEntry => Log.Last - Log.Committed < Pipeline && Log.HasRoom && !Outbox.IsFull;

    /// <summary>New requests wait meanwhile, so that the next leader can catch up.</summary>
    private bool IsHandingOver => _handover is { IsDraining: true };

    private Ballot LeaderBallot => Leader is { } known ? new Ballot((uint)Term, known) : Ballot.Zero;

    /// <summary>
    /// Called at the leader with clients' commands, while fewer than <see cref="Pipeline"/> entries are uncommitted.
    /// Append the batch to the log and replicate it. If the entry is lost, the clients send their commands again.
    /// </summary>
    protected abstract void OnPropose(Batch batch);

    /// <summary>
    /// Called at the leader when reads with <see cref="ReadMode.Leader"/> wait. By default they go through the log
    /// like writes. An override confirms that this replica still leads and then calls <see cref="AnswerReads"/>. It is
    /// not called again before that, unless the leader or the term changes.
    /// </summary>
    protected virtual void OnRead() => _queues.ProposeReads();

    /// <summary>Answers the reads of the last <see cref="OnRead"/> once this slot is executed.</summary>
    protected void AnswerReads(long slot) => _queues.AnswerReads(slot);

    /// <summary>
    /// The kernel requires this replica to become a follower: stop leading, abandon any election, and raise
    /// <see cref="Term"/> to the given one. This happens when a catch-up has changed the log, when the replica cannot
    /// execute commands or its log is full, and when a membership change finds a higher term.
    /// </summary>
    /// <param name="term">Not below <see cref="Term"/>.</param>
    protected abstract void OnStepDown(long term);

    /// <inheritdoc/>
    protected override RoleStatus Status() => StatusOf(
        SimpleOptions.Role, ("term", Term), ("leader", Leader?.ToString() ?? "none"), ("last", Log.Last),
        ("committed", Log.Committed), ("waiting", _queues.Proposals.Commands));

    private protected sealed override void Load()
    {
        _queues = new LeaderQueues(Kernel, Options, Context.System.Clock());
        Log = new ReplicatedLog(Kernel, Options.Log, Outbox);
        _handover = this is ITransfersLeadership protocol
            ? new LeaderHandover(new HandoverHost(this, protocol), Kernel, SimpleOptions.LogRoles, Context)
            : null;
        byte[] next = [.. s_stateKey, 0];
        foreach (var (_, stored) in Kernel.Store.ReadRange(LogJournal.StateTable, s_stateKey, next, waits: true))
        {
            _state = StoredRecord.Read<TState>(stored);
        }
    }

    private protected sealed override bool HandleKernel(object message)
    {
        switch (message)
        {
            case Propose propose:
                _queues.AddProposal(propose.Batch);
                break;
            case ReadRequests reads:
                _queues.AddReads(reads);
                break;
            case ServeClients:
                Serve();
                break;
            case var _ when _handover?.Handle(message) == true:
                break;
            case Installing installing:
                _isInstalling = installing.IsUnderWay;
                StepDownIf(_isInstalling, Term);
                break;
            case LearnerLate:
                StepDownIf(IsLeader, Term);
                break;
            case LearnedTo:
                break;
            case SyncQuery query:
                var term = new Ballot((uint)Math.Max(Term, Log.LastTerm), Id);
                var answer = new SyncAnswer(Id, query.Round, Log.Last, term);
                Outbox.WhenDurable(() => Kernel.Links.Send(query.From, answer));
                break;
            case DurableQuery query:
                OnDurableQuery(query);
                break;
            default:
                var isHandled = Log.Handle(message, out var wasChanged);
                if (wasChanged || (message is RolesStarted && Log.TermAt(Log.Last) > Term))
                {
                    StepDownIf(true, Log.LastTerm);
                }

                (message as KeysQuery)?.PassOn(Sender);
                return isHandled;
        }

        return true;
    }

    private protected sealed override void BeforeFlush() => _handover?.Advance();

    private protected sealed override void AfterHandler()
    {
        // A log stays full while no snapshot fits on this replica's disk, and another replica may have room.
        StepDownIf(IsLeader && Log.Last == Log.Committed && !Log.HasRoom, Term);
        Kernel.ReportTerm((uint)Term);
        var leader = LeaderBallot;
        if (leader != _queues.Leader)
        {
            _queues.ChangeLeader(leader);
            if (IsLeader)
            {
                Kernel.Observer.Led(Id, "", leader);
            }
        }

        // ServeClients queues behind the requests that are already in the mailbox, so they share one batch.
        if (!_isServeQueued && (_queues.CanBeginReads || (CanPropose && IsTimeToPropose())))
        {
            _isServeQueued = true;
            Self.Tell(ServeClients.Instance);
        }
    }

    private void Serve()
    {
        _isServeQueued = false;
        if (_queues.CanBeginReads)
        {
            _queues.TakeReads();
            OnRead();
        }

        if (CanPropose && IsTimeToPropose())
        {
            _proposedAt = Now;
            OnPropose(_queues.Proposals.TakeJoined());
        }
    }

    private bool IsTimeToPropose()
    {
        var isIdle = Log.Last == Log.Committed;
        var wait = Pacing.Wait(isIdle, _queues.Proposals.IsFullBatch, _proposedAt, Options.Pace, Now);
        if (wait > TimeSpan.Zero && !Timers.IsTimerActive(ServeClients.Instance))
        {
            Timers.StartSingleTimer(ServeClients.Instance, ServeClients.Instance, wait);
        }

        return wait == TimeSpan.Zero;
    }

    /// <summary>A membership change waits until the new voters have the old voters' entries and terms.</summary>
    private void OnDurableQuery(DurableQuery query)
    {
        if (Log.Committed >= query.Slot)
        {
            StepDownIf(query.Promised.Counter > Term, query.Promised.Counter);
            Outbox.WhenDurable(() => Kernel.Role(Options.Log.Roles.Sync).Tell(new DurableTo(query.Slot)));
        }
    }

    private void StepDownIf(bool isDue, long term)
    {
        if (isDue && IsVoter)
        {
            Leader = null;
            OnStepDown(Math.Max(Term, term));
        }
    }

    private sealed class HandoverHost(LogReplica<TState> replica, ITransfersLeadership protocol) : IHandoverHost
    {
        public ITimerScheduler Timers
        {
            get => replica.Timers;
            set => replica.Timers = value;
        }

        public Ballot Leader => replica.LeaderBallot;

        public Ballot Promised => new((uint)replica.Term, default);

        public bool CanTakeOver => replica is { IsVoter: true, IsLeader: false, CanLead: true };

        public long Decided => replica.Log.Committed;

        public bool IsDrained(ReplicaId successor) => Decided == replica.Log.Last && protocol.CanWin(successor);

        public void OnResumed()
        {
            // Waiting requests are proposed after every handler.
        }

        public void Resign() => replica.StepDownIf(true, replica.Term);

        public void OnResigned(Ballot ballot) => replica.Leader = Leader == ballot ? null : replica.Leader;

        public void TakeOver() => protocol.StartElection();
    }

    private sealed record ServeClients : INoSerializationVerificationNeeded
    {
        public static readonly ServeClients Instance = new();
    }
}

/// <summary>Marks the replicas that need the kernel's roles for a log.</summary>
internal interface ILogReplica;
