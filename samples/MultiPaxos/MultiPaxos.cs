using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace MultiPaxos;

// Multi-Paxos. A candidate runs phase 1 (Prepare, Promise) once for all undecided slots. It then leads, and runs
// phase 2 (Accept, Accepted) for each slot separately. Commit announces the decided slots and is also the heartbeat.
public class MultiPaxosProtocol : IProtocol
{
    public string Name => "multipaxos";
    public string ProposerRole => Replica.Role;
    public string ReaderRole => Replica.Role;
    public bool ProposesAnywhere => false;
    public ProtocolPromises Promises => new(Linearizable: true, [ReadMode.Log], Transactions: true) { OneLog = true };
    public IReadOnlyList<RoleDefinition> Roles =>
        [new(Replica.Role, context => Props.Create(() => new Replica(context))), Replica.Log.DefineLearner()];

    // Any quorums work if those of phase 1 intersect those of phase 2, such as QuorumSystem.Flexible.
    public virtual QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
        QuorumSystem.Majority(members);

    public void Validate(ReplicaContext context)
    {
        ProtocolCheck.RequireReadMode(this, context);
        LogOptions.Create(context.Settings, Replica.Log);
    }

    public void RegisterMessages(WireRegistry registry)
    {
        registry.RegisterPlain<Prepare>(32, Replica.Role);
        registry.RegisterPlain<Promise>(33, Replica.Role);
        registry.RegisterPlain<Accept>(34, Replica.Role);
        registry.RegisterPlain<Accepted>(35, Replica.Role);
        registry.RegisterPlain<Commit>(36, Replica.Role);
        registry.RegisterPlain<Reject>(37, Replica.Role);
        Replica.Log.Register(registry, firstTag: 38);
    }
}

public sealed record Prepare(Ballot Ballot, long FirstSlot) : IWireMessage;
public sealed record Promise(ReplicaId From, Ballot Ballot, List<LogEntry> Votes, bool HasMore) : IWireMessage
{
    public int SizeHint => 32 + Votes.Sum(vote => vote.Size);
}

public sealed record Accept(LogEntry Entry) : IWireMessage
{
    public int SizeHint => 16 + Entry.Size;
}

public sealed record Accepted(ReplicaId From, Ballot Ballot, long Slot) : IWireMessage;
public sealed record Commit(Ballot Ballot, long Decided) : IWireMessage;
public sealed record Reject(ReplicaId From, Ballot Promised, long Decided) : IWireMessage;

// The acceptor and the proposer. The log stores the votes, executes decided slots, and takes and fetches snapshots.
internal sealed class Replica(ReplicaContext context) : RoleActor
{
    public const string Role = "replica";
    public static readonly LogRoles Log = new(Keeper: Role);
    private const byte PromiseTable = 4;
    private const int MaxOpenSlots = 64, MaxWaitingBatches = 256;

    private readonly LogKeeper _log = LogKeeper.Open(context, LogOptions.Create(context.Settings, Log));
    private readonly Random _random = context.Random("election");
    private readonly TimeSpan _electionTimeout = context.Settings.GetTimeSpan("election-timeout");
    private State _state = null!;
    private Ballot _promised; // A candidate or leader has promised its own ballot.
    private Ballot _durablePromise;
    private ReplicaId? _leader;

    protected override void PreStart()
    {
        var stored = context.Store.Read(PromiseTable).Select(row => BitConverter.ToUInt64(row.Value));
        _promised = _durablePromise = Ballot.FromPacked(stored.SingleOrDefault());
        Enter(NewFollower(), leader: null);
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), context.Settings.GetTimeSpan("heartbeat-interval"));
    }

    protected override void OnReceive(object message)
    {
        switch (message, _state)
        {
            case (Tick, Follower state) when Now >= state.Timeout: RaisePromise(_promised.Next(context.Self)); break;
            case (Tick, Candidate candidate): SendPrepares(candidate, context.Members); break;
            case (Tick, Leader leader): Retransmit(leader); break;
            case (Prepare prepare, _): OnPrepare(prepare); break;
            case (Promise promise, Candidate state) when promise.Ballot == _promised: OnPromise(state, promise); break;
            case (Propose propose, Leader leader): OnPropose(leader, propose.Batch); break;
            case (Propose propose, _): Refuse(propose.Batch, RefusalReason.NoLeader); break;
            case (Accept accept, _): OnAccept(accept.Entry); break;
            case (Accepted vote, Leader leader) when vote.Ballot == _promised: OnAccepted(leader, vote); break;
            case (Commit commit, _): OnCommit(commit); break;
            case (Reject reject, _): RaisePromise(reject.Promised); _log.CatchUp(reject.Decided, reject.From); break;
            case (Persisted { Token: PromiseWrite write }, _): OnPromiseDurable(write); break;
            case (Persisted { Token: LogEntry vote }, _): _log.Written(vote); SendAccepted(vote); break;
            case (Tick or Promise or Accepted, _): break;
            default: OnLogMessage(message); break;
        }
    }

    protected override RoleStatus Status() => StatusOf(Role, ("promised", _promised), ("decided", _log.Decided));

    // The acceptor rejects decided slots too, because a snapshot may have replaced their votes. The sender catches up.
    private bool Admit(Ballot ballot, long slot, Prepare? prepare = null)
    {
        if (ballot < _promised || slot <= _log.Decided)
        {
            context.Links.Send(ballot.Owner, new Reject(context.Self, _promised, _log.Decided));
            return false;
        }

        RaisePromise(ballot, prepare);
        if (ballot.Owner == context.Self || (_state is Follower { Asked: { } last } && last == prepare)) return true;
        Enter(NewFollower() with { Asked = prepare }, leader: prepare is null ? ballot.Owner : _leader);
        return true;
    }

    private void RaisePromise(Ballot ballot, Prepare? answerLater = null)
    {
        if (ballot <= _promised) return;
        _promised = ballot;
        Enter(ballot.Owner == context.Self ? new Candidate([], []) : NewFollower(), leader: null);
        var write = JournalWrite.Put(PromiseTable, "promised"u8.ToArray(), BitConverter.GetBytes(ballot.Packed));
        context.Journal.Tell(new Persist([write], new PromiseWrite(ballot, answerLater)));
    }

    private void OnPromiseDurable(PromiseWrite write)
    {
        _durablePromise = write.Ballot;
        context.Observer.Promised(context.Self, "", write.Ballot);
        if (write.Prepare is { } prepare) OnPrepare(prepare);
        if (_state is Candidate candidate) SendPrepares(candidate, context.Members);
    }

    // Phase 1a. The ballot must be on disk first, so that this replica cannot use it again after a crash.
    private void SendPrepares(Candidate candidate, IEnumerable<ReplicaId> acceptors)
    {
        if (_durablePromise != _promised) return;
        foreach (var acceptor in acceptors)
        {
            var known = Math.Max(_log.Decided, candidate.ReportedTo.GetValueOrDefault(acceptor));
            context.Links.Send(acceptor, new Prepare(_promised, known + 1));
        }
    }

    // Phase 1b. The votes may not fit in one message. The candidate then asks for the rest.
    private void OnPrepare(Prepare prepare)
    {
        if (!Admit(prepare.Ballot, prepare.FirstSlot, prepare) || _durablePromise != _promised) return;
        var votes = _log.Read(prepare.FirstSlot, _log.Last, LogKeeper.ChunkBytes);
        var hasMore = votes.Count > 0 && votes[^1].Slot < _log.Last;
        context.Links.Send(prepare.Ballot.Owner, new Promise(context.Self, prepare.Ballot, votes, hasMore));
    }

    private void OnPromise(Candidate candidate, Promise promise)
    {
        foreach (var vote in promise.Votes)
        {
            if (vote.Ballot > candidate.Votes.GetValueOrDefault(vote.Slot).Ballot) candidate.Votes[vote.Slot] = vote;
        }

        if (!promise.HasMore)
        {
            candidate.Promises = candidate.Promises.With(context.Quorums.IndexOf(promise.From));
            if (context.Quorums.IsPhase1Quorum(candidate.Promises)) Lead(candidate.Votes);
        }
        else if (promise.Votes[^1].Slot > candidate.ReportedTo.GetValueOrDefault(promise.From))
        {
            candidate.ReportedTo[promise.From] = promise.Votes[^1].Slot;
            SendPrepares(candidate, [promise.From]);
        }
    }

    // Recovery. The highest vote in a slot may be decided, so it is proposed again. A slot without votes gets a no-op.
    private void Lead(Dictionary<long, LogEntry> highest)
    {
        var leader = new Leader(new(), []);
        for (long slot = _log.Decided + 1, last = highest.Keys.DefaultIfEmpty().Max(); slot <= last; slot++)
        {
            leader.Waiting.Enqueue(highest.TryGetValue(slot, out var vote) ? vote.Batch : Batch.NoOp);
        }

        context.Observer.Led(context.Self, "", _promised);
        Enter(leader, context.Self);
        Advance(leader);
    }

    private void OnPropose(Leader leader, Batch batch)
    {
        if (leader.Waiting.Count < MaxWaitingBatches) leader.Waiting.Enqueue(batch);
        else Refuse(batch, RefusalReason.Overloaded);
        SendAccepts(leader);
    }

    private void Refuse(Batch batch, RefusalReason reason) =>
        context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, reason, _leader));

    // Phase 2a. The leader's own vote is written while the others vote.
    private void SendAccepts(Leader leader)
    {
        while (leader.Open.Count < MaxOpenSlots && leader.Waiting.TryPeek(out var batch))
        {
            var entry = new LogEntry(_log.Decided + leader.Open.Count + 1, _promised, batch);
            if (!_log.Write(entry)) return; // The disk is behind. Retransmit tries again.
            leader.Waiting.Dequeue();
            leader.Open[entry.Slot] = VoteSet.Empty;
            context.Links.Broadcast(new Accept(entry));
        }
    }

    private void Retransmit(Leader leader)
    {
        var open = _log.Read(_log.Decided + 1, _log.Decided + leader.Open.Count, LogKeeper.ChunkBytes);
        open.ForEach(entry => context.Links.Broadcast(new Accept(entry)));
        Advance(leader);
    }

    // Phase 2b. A new vote is answered when it is on disk, and a repeated one if it is there already.
    private void OnAccept(LogEntry entry)
    {
        if (!Admit(entry.Ballot, entry.Slot) || !_log.HasRoomFor(entry.Slot) || _log.Write(entry)) return;
        if (HasVote(entry.Slot, entry.Ballot) && _log.IsDurable(entry.Slot)) SendAccepted(entry);
    }

    private void SendAccepted(LogEntry vote)
    {
        context.Observer.Accepted(context.Self, "", vote.Slot, vote.Ballot, vote.Batch);
        context.Links.Send(vote.Ballot.Owner, new Accepted(context.Self, vote.Ballot, vote.Slot));
    }

    // Slots reach their quorums in any order, but are executed in the order of the log.
    private void OnAccepted(Leader leader, Accepted vote)
    {
        if (!leader.Open.TryGetValue(vote.Slot, out var voters)) return;
        leader.Open[vote.Slot] = voters.With(context.Quorums.IndexOf(vote.From));
        while (leader.Open.TryGetValue(_log.Decided + 1, out voters) && context.Quorums.IsPhase2Quorum(voters))
        {
            leader.Open.Remove(_log.Decided + 1);
            _log.Decide(_log.Decided + 1, context.Self);
            Advance(leader);
        }
    }

    private void Advance(Leader leader)
    {
        context.Links.Broadcast(new Commit(_promised, _log.Decided));
        SendAccepts(leader);
    }

    // A vote in another ballot may be for a batch that has lost, so that slot is fetched like a missing one.
    private void OnCommit(Commit commit)
    {
        if (!Admit(commit.Ballot, commit.Decided + 1)) return;
        while (_log.Decided < commit.Decided && HasVote(_log.Decided + 1, commit.Ballot))
        {
            _log.Decide(_log.Decided + 1, commit.Ballot.Owner);
        }

        _log.CatchUp(commit.Decided, commit.Ballot.Owner);
    }

    // Fetched slots may differ from a leader's proposals. It steps down, or its next Commit would confirm those.
    private void OnLogMessage(object message)
    {
        var decided = _log.Decided;
        if (!_log.Handle(message)) Unhandled(message);
        if (_state is Leader && _log.Decided > decided) Enter(NewFollower(), leader: null);
    }

    private void Enter(State state, ReplicaId? leader)
    {
        if (leader != _leader) context.Role(KernelRoles.Gateway).Tell(new LeaderChanged(leader, _promised));
        _state = state;
        _leader = leader;
    }

    private bool HasVote(long slot, Ballot ballot) => _log.TryGet(slot, out var vote) && vote.Ballot == ballot;
    private Follower NewFollower() => new(Now + (_electionTimeout * (1 + _random.NextDouble())));

    private abstract record State;
    private sealed record Follower(TimeSpan Timeout, Prepare? Asked = null) : State; // A resend is no progress.
    private sealed record Leader(Queue<Batch> Waiting, Dictionary<long, VoteSet> Open) : State;
    private sealed record Candidate(Dictionary<long, LogEntry> Votes, Dictionary<ReplicaId, long> ReportedTo) : State
    {
        public VoteSet Promises { get; set; }
    }

    private sealed record PromiseWrite(Ballot Ballot, Prepare? Prepare);
    private sealed record Tick : INoSerializationVerificationNeeded;
}
