using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Proposes the requests of this replica's clients, and chooses the fast or the slow path (figure 3 of the paper; see
/// EPaxosMessages.cs). Instances from before a restart or an epoch change are left to recovery.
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

    /// <summary>The indexes that were proposed since this role started, and are not executed yet.</summary>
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
    /// Chooses the first index for a new journal. After the first epoch, it may replace a lost journal whose last
    /// proposals reached only a minority. Those are within one window of what a majority has seen, so that is skipped.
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

    /// <summary>Proposes the waiting requests while the pipeline has room.</summary>
    /// <returns>How long the remaining requests should wait to form a larger batch; zero if they need not.</returns>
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

    /// <summary>Falls back to the slow path for instances whose fast quorum is overdue.</summary>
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

    /// <summary>Forgets the instances in a snapshot. It has no results for them, so their clients retry.</summary>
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
    /// Makes the proposal depend on all instances that are committed here. That costs nothing, and acceptors then need
    /// to compare it only with the instances in flight.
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

    /// <summary>Commits in a cluster of one voter, as soon as its vote is durable.</summary>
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

        /// <summary>The number of votes that added no dependency, including the coordinator's own.</summary>
        public int Unchanged { get; set; } = 1;

        public Frontier Union { get; set; } = proposal.After;

        public bool IsLate { get; set; }
    }
}
