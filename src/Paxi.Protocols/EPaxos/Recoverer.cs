using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Finishes an instance whose coordinator has not, in a new ballot (figure 5 of the EPaxos* paper). It commits the
/// value that may have been committed already, or else a no-op. If the votes suggest a commit on the fast path, it
/// first validates them: it asks for "rivals", the conflicting instances with no dependency in either direction.
/// <see cref="RecoveryTimes"/> decides when to recover.
/// </summary>
internal sealed class Recoverer(
    ReplicaContext context, InstanceTable table, Outbox outbox, Voters voters, Attempts attempts, Acceptor acceptor, Committer committer)
{
    /// <summary>False when no recovery waits for rivals, which spares each commit the search.</summary>
    private bool _mayWait;

    public RoleCounter Started { get; } = new(EPaxosMetrics.Recoveries, context.Self);

    /// <summary>The instances that are being validated, each with the rivals that it waits for.</summary>
    public IEnumerable<(InstanceState State, IEnumerable<Instance> Rivals)> Validations =>
        attempts.All<Validating>().Select(static attempt => (attempt.State, (IEnumerable<Instance>)attempt.Rivals));

    /// <summary>The ballot is durable before it is used, so it is never used twice.</summary>
    public void Begin(InstanceState state)
    {
        Started.Add();
        acceptor.Join(state, state.Promised.Next(context.Self));
        attempts.Begin(new Recovering(state));
    }

    public void On(Recovered answer)
    {
        if (attempts.Take<Recovering>(answer.Instance, answer.Ballot, answer.From) is { } attempt)
        {
            attempt.Answers.Add(answer);
            if (context.Quorums.IsPhase1Quorum(attempt.Answered) && !TryConclude(attempt, attempt.Answers))
            {
                ValidateOrAcceptNoOp(attempt);
            }
        }
        else if (attempts.Find(answer.Instance) is Validating late && late.Ballot == answer.Ballot)
        {
            _ = TryConclude(late, [answer]);
        }
    }

    public void On(Validated answer)
    {
        if (attempts.Take<Validating>(answer.Instance, answer.Ballot, answer.From) is not { } attempt)
        {
            return;
        }

        // With exactly the minimum of votes, a fast quorum must have included every voter outside this quorum. But a
        // rival's coordinator cannot have been in it, because it would have added its own instance as a dependency.
        var hasNoneToSpare = attempt.Votes == MinVotes(attempt.Quorum);
        if (answer.IsRefuted || (hasNoneToSpare
            && answer.Rivals.Any(rival => !rival.IsOrphan && !Includes(attempt.Quorum, rival.Instance.Owner))))
        {
            AcceptNoOp(attempt);
            return;
        }

        attempt.Rivals.UnionWith(answer.Rivals.Select(static rival => rival.Instance));
        if (IsValidated(attempt) && !TryEndWaiting(attempt))
        {
            var waiting = new Waiting(answer.Instance, attempt.Votes);
            _mayWait = true;
            outbox.Broadcast(waiting);
            On(waiting);
        }
    }

    public void On(Waiting message)
    {
        if (table.Open(message.Instance) is { } state)
        {
            state.WaitsWithVotes = Math.Max(state.WaitsWithVotes, message.Votes);
            RecheckWaiting();
        }
    }

    /// <summary>Checks the waiting recoveries again, after a commit or a <see cref="Waiting"/> message.</summary>
    public void RecheckWaiting()
    {
        if (!_mayWait)
        {
            return;
        }

        _mayWait = false;
        foreach (var attempt in attempts.All<Validating>().Where(IsValidated))
        {
            _mayWait |= !TryEndWaiting(attempt);
        }
    }

    /// <summary>
    /// Proposes the accepted value with the highest ballot, as in Paxos. Without one, it proposes a no-op if the
    /// coordinator has joined this ballot, because that coordinator has not taken the fast path, and never will.
    /// </summary>
    private bool TryConclude(Attempt attempt, List<Recovered> answers)
    {
        if (answers.Where(static answer => answer.Phase == Phase.Accepted).MaxBy(static answer => answer.Voted) is { } accepted)
        {
            committer.Accept(attempt, accepted.Proposal, accepted.Dependencies);
            return true;
        }

        if (answers.Exists(static answer => answer.From == answer.Instance.Owner))
        {
            AcceptNoOp(attempt);
            return true;
        }

        return false;
    }

    private void ValidateOrAcceptNoOp(Recovering attempt)
    {
        var votes = attempt.Answers.FindAll(answer =>
            Includes(voters.Counted, answer.From) && answer.Proposal?.After.Covers(answer.Dependencies) == true);
        if (votes.Count < MinVotes(attempt.Answered) || voters.IsOrphan(attempt.State.Id, votes[0].Proposal!))
        {
            AcceptNoOp(attempt);
            return;
        }

        var others = VoteSet.All(context.Members.Length).Except(attempt.Answered);
        attempts.Begin(new Validating(attempt, votes[0].Proposal!, votes.Count) { Answered = others });
    }

    /// <summary>
    /// The instance missed the fast path if a rival is committed without depending on it, or if a rival's voters and
    /// coordinator leave too few voters for a fast quorum. The second rule prevents two recoveries from deadlocking.
    /// </summary>
    private bool TryEndWaiting(Validating attempt)
    {
        var rivals = attempt.Rivals.Select(table.Find).ToList();
        if (rivals.Exists(rival => rival is { IsCommitted: true }
            ? !rival.IsNoOp && !rival.Dependencies.Contains(attempt.State.Id)
            : rival?.WaitsWithVotes > voters.MinVotes))
        {
            AcceptNoOp(attempt);
            return true;
        }

        if (rivals.TrueForAll(static rival => rival is { IsCommitted: true }))
        {
            committer.Accept(attempt, attempt.Proposal, attempt.Proposal.After);
            return true;
        }

        return false;
    }

    private void AcceptNoOp(Attempt attempt) => committer.Accept(attempt, null, Frontier.Empty);

    /// <summary>The paper's |Q| − e: the minimum overlap of this quorum with any fast quorum.</summary>
    private int MinVotes(VoteSet quorum) => quorum.Intersect(voters.Counted).Count - voters.Spared;

    private bool Includes(VoteSet members, ReplicaId replica) => members.Contains(context.Quorums.IndexOf(replica));

    private bool IsValidated(Validating attempt) => attempt.Answered.Count == context.Members.Length;

    private sealed class Recovering(InstanceState state) : Attempt(state, state.Promised, new Recover(state.Id, state.Promised))
    {
        public List<Recovered> Answers { get; } = [];
    }

    private sealed class Validating(Recovering before, Proposal proposal, int votes)
        : Attempt(before.State, before.Ballot, new Validate(before.State.Id, before.Ballot, proposal))
    {
        /// <summary>The paper's Q, which answered phase 1. Others are not asked, and count as answered.</summary>
        public VoteSet Quorum { get; } = before.Answered;

        public Proposal Proposal { get; } = proposal;

        /// <summary>The paper's |R|: how many members of Q voted for the unchanged proposal.</summary>
        public int Votes { get; } = votes;

        /// <summary>The paper's I: the conflicting instances for which the recovery waits.</summary>
        public SortedSet<Instance> Rivals { get; } = [];
    }
}
