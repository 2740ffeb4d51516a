using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Proposes what this replica's clients ask for, and chooses the fast path or the slow one (the paper's figure 3).
/// What it had under way before a restart, or in the epoch before, it leaves to recovery.
/// </summary>
internal sealed class Coordinator(
    ReplicaContext context, EPaxosOptions options, InstanceTable table, Outbox outbox, Voters voters, Peers peers,
    Attempts attempts, Acceptor acceptor, Committer committer, ITimeProvider clock)
{
    private readonly WaitingBatches _waiting = new(options.MaxWaiting, options.MaxWait, options.MaxBatchCommands, options.MaxBatchBytes);
    private readonly NearestQuorum<Instance>? _nearest = options.IsThrifty && !context.Epoch.IsJoint
        ? new(peers => peers.With(context.Quorums.IndexOf(context.Self)).Count >= voters.FastQuorum, clock)
        : null;
    private readonly Column _own = table[context.Self];

    /// <summary>Proposed by this start of the role, and not executed.</summary>
    private readonly HashSet<long> _asked = [];

    private TimeSpan _proposedAt;

    /// <summary>When the last request of a client arrived.</summary>
    private TimeSpan _requestedAt;

    public RoleCounter Fast { get; } = new(EPaxosMetrics.Fast, context.Self);

    public RoleCounter Slow { get; } = new(EPaxosMetrics.Slow, context.Self);

    public int WaitingCommands => _waiting.Commands;

    /// <summary>
    /// Whether a batch waits and may be proposed. Without a quorum it may not: every conflicting command in the cluster
    /// would wait until the instance is recovered.
    /// </summary>
    public bool CanPropose => !_waiting.IsEmpty && table.FirstOwn > 0 && _asked.Count < options.Pipeline
        && _own.Seen < _own.Committed + EPaxosOptions.Window && !table.IsFull(context.Self) && peers.HasQuorum;

    /// <summary>
    /// Settles where the instances of a new journal begin. Past the first epoch it may follow one that was lost, whose
    /// last proposals only a minority has. They lie within a window of what a majority has seen, so that is left out.
    /// </summary>
    /// <param name="hasAskedMajority">Whether the table knows what a majority had seen in this epoch.</param>
    public void Begin(bool hasAskedMajority)
    {
        if (table.FirstOwn == 0 && (context.Epoch.Number == 1 || hasAskedMajority))
        {
            table.BeginAt(context.Epoch.Number == 1 ? 1 : _own.Seen + EPaxosOptions.Window + 1);
        }

        _own.See(table.FirstOwn - 1);
    }

    public void On(Propose message)
    {
        _requestedAt = clock.MonotonicClock;
        if (!_waiting.TryAdd(message.Batch, clock.MonotonicClock))
        {
            // A client stays with a replica that is overloaded, and leaves one that has no leader.
            var reason = peers.HasQuorum ? RefusalReason.Overloaded : RefusalReason.NoLeader;
            context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(message.Batch, reason, null));
        }

        RelayWaiting();
    }

    /// <summary>Proposes what waits, as far as there is room.</summary>
    /// <returns>How long the rest waits for company; zero when nothing does.</returns>
    public TimeSpan Fill()
    {
        while (CanPropose)
        {
            var wait = Pacing.Wait(_asked.Count == 0, _waiting.IsFullBatch, _proposedAt, options.Pace, clock.MonotonicClock);
            if (wait > TimeSpan.Zero)
            {
                return wait;
            }

            _proposedAt = clock.MonotonicClock;
            Submit(_waiting.TakeJoined());
        }

        return TimeSpan.Zero;
    }

    public void On(PreAccepted answer)
    {
        _nearest?.OnAnswer(answer.Instance, context.Quorums.IndexOf(answer.From));
        if (attempts.Take<PreAccepting>(answer.Instance, Ballot.Zero, answer.From) is { } attempt)
        {
            attempt.Unchanged += attempt.Proposal.After.Covers(answer.Dependencies) ? 1 : 0;
            attempt.Union = attempt.Union.Union(answer.Dependencies);
            ChoosePath(attempt);
        }
    }

    /// <summary>Stops waiting for fast quorums that do not come.</summary>
    public void OnTick()
    {
        RelayWaiting();
        foreach (var attempt in attempts.All<PreAccepting>().Where(attempts.IsOverdue))
        {
            _nearest?.Forget();
            attempt.IsLate = context.Quorums.IsPhase2Quorum(attempt.Answered);
            ChoosePath(attempt);
        }
    }

    /// <summary>Whether clients wait here for the results of that instance.</summary>
    public bool IsAsked(Instance instance) => instance.Owner == context.Self && _asked.Contains(instance.Index);

    /// <summary>
    /// A batch that became a no-op is proposed again, but only shortly after a request, so that this cannot go on
    /// forever. Otherwise, and if too much waits, its clients retry.
    /// </summary>
    public void OnCommitted(InstanceState state)
    {
        if (state.IsNoOp && IsAsked(state.Id) && _asked.Remove(state.Id.Index)
            && clock.MonotonicClock - _requestedAt <= options.RecoveryTimeout)
        {
            _ = _waiting.TryAdd(state.Proposal!.Batch, clock.MonotonicClock);
        }
    }

    public void On(Answered answered) => _asked.Remove(answered.Index);

    /// <summary>What came executed in a snapshot has no results here; its clients ask again.</summary>
    public void OnExecuted(Frontier executed) => _asked.RemoveWhere(index => index <= executed[context.Self]);

    /// <summary>Without a quorum, hands the waiting requests to a peer that has one.</summary>
    private void RelayWaiting()
    {
        if (!peers.HasQuorum && peers.FindRelay() is { } relay)
        {
            while (!_waiting.IsEmpty)
            {
                context.Role(KernelRoles.Gateway)
                    .Tell(new ProposalRefused(_waiting.Take(), RefusalReason.NoLeader, relay));
            }
        }
    }

    /// <summary>
    /// The proposal depends on all that is committed here. That costs nothing, and acceptors need compare it only
    /// with what is under way.
    /// </summary>
    private void Submit(Batch batch)
    {
        var known = new Proposal(batch, table.Clock + 1, table.Committed, voters.JournalOf(context.Self));
        var after = acceptor.DependenciesOf(known, coordinator: null);
        var proposal = known with { After = after };
        var state = table.Open(new Instance(context.Self, _own.Seen + 1))!;
        _asked.Add(state.Id.Index);
        acceptor.Vote(state, Phase.PreAccepted, proposal, after);
        var attempt = new PreAccepting(state, proposal)
        {
            Answered = VoteSet.Empty.With(context.Quorums.IndexOf(context.Self)),
            First = _nearest?.For(state.Id)?.With(context.Quorums.IndexOf(context.Self)),
        };
        attempts.Begin(attempt);
        if (context.Members.Length == 1)
        {
            CommitAlone(attempt);
        }
    }

    /// <summary>A sole voter's vote counts like any other: when it is durable.</summary>
    private void CommitAlone(PreAccepting attempt) => outbox.Then(() =>
    {
        if (!attempt.State.IsCommitted)
        {
            ChoosePath(attempt);
        }
    });

    /// <summary>A majority is enough for the slow path; more are waited for only while all answers agree.</summary>
    private void ChoosePath(PreAccepting attempt)
    {
        if (attempt.Unchanged >= voters.FastQuorum)
        {
            Fast.Add();
            committer.Decide(attempt, attempt.Proposal, attempt.Proposal.After);
        }
        else if (context.Quorums.IsPhase2Quorum(attempt.Answered)
            && (attempt.Unchanged < attempt.Answered.Count || attempt.IsLate || attempt.Answered.Union(peers.InTouch).Count < voters.FastQuorum))
        {
            Slow.Add();
            committer.Accept(attempt, attempt.Proposal, attempt.Union, options.IsThrifty ? attempt.Answered : null);
        }
    }

    private sealed class PreAccepting(InstanceState state, Proposal proposal) : Attempt(state, Ballot.Zero, new PreAccept(state.Id, proposal))
    {
        public Proposal Proposal { get; } = proposal;

        /// <summary>Answers that have added nothing, the coordinator's own among them.</summary>
        public int Unchanged { get; set; } = 1;

        public Frontier Union { get; set; } = proposal.After;

        public bool IsLate { get; set; }
    }
}
