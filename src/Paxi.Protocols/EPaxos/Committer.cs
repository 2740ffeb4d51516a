using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>Runs the Accept and Commit phases for the coordinator and the recoverer (EPaxosMessages.cs).</summary>
/// <param name="committed">Called once for each committed instance. Returns the message for the learner.</param>
internal sealed class Committer(
    ReplicaContext context, InstanceTable table, Outbox outbox, Attempts attempts, Func<InstanceState, Execute> committed)
{
    /// <summary>Starts phase 2 in the ballot of the previous attempt.</summary>
    /// <param name="proposal">Null for a no-op.</param>
    /// <param name="first">The members to ask first; null for all.</param>
    public void Accept(Attempt before, Proposal? proposal, Frontier dependencies, VoteSet? first = null) => attempts.Begin(
        new Accepting(before.State, new Accept(context.Self, before.State.Id, before.Ballot, proposal, dependencies)) { First = first });

    public void On(Accepted answer)
    {
        if (attempts.Take<Accepting>(answer.Instance, answer.Ballot, answer.From) is { Question: Accept accept } attempt
            && context.Quorums.IsPhase2Quorum(attempt.Answered))
        {
            Decide(attempt, accept.Proposal, accept.Dependencies);
        }
    }

    /// <summary>
    /// Commits an attempt that has its quorum. The commit is announced only when it is durable, because a recovery
    /// relies on a coordinator's report that it has not committed.
    /// </summary>
    public void Decide(Attempt attempt, Proposal? proposal, Frontier dependencies)
    {
        var execute = Store(attempt.State, proposal, dependencies);
        var commit = attempt.State.ToCommit(context.Self);
        outbox.Then(() =>
        {
            SendToLearner(execute);
            for (var member = 0; member < context.Members.Length; member++)
            {
                if (context.Members[member] != context.Self)
                {
                    context.Links.Send(context.Members[member], attempt.Asked.Contains(member) ? commit with { Proposal = null } : commit);
                }
            }
        });
    }

    /// <summary>Applies a peer's commit in any ballot. It is durable there, so execution needs no sync.</summary>
    /// <returns>False if the proposal is missing, and must be fetched.</returns>
    public bool TryTake(Commit commit)
    {
        if (table.Open(commit.Instance) is not { IsCommitted: false } state)
        {
            return true;
        }

        var proposal = commit.IsNoOp ? null : state.Proposal ?? commit.Proposal;
        if (proposal is null && !commit.IsNoOp)
        {
            return false;
        }

        SendToLearner(Store(state, proposal, commit.Dependencies));
        return true;
    }

    /// <summary>Passes a committed instance to the learner.</summary>
    public void SendToLearner(Execute execute)
    {
        if (context.Observer.Watches)
        {
            context.Observer.Committed(context.Self, execute.Instance, execute.Proposal?.Batch ?? Batch.NoOp, execute.Dependencies.ToRanges());
        }

        context.Role(EPaxosProtocol.Learner).Tell(execute);
    }

    private Execute Store(InstanceState state, Proposal? proposal, Frontier dependencies)
    {
        (state.Phase, state.IsNoOp, state.Dependencies) = (Phase.Committed, proposal is null, dependencies);
        table.Save(state, proposal);
        table.See(dependencies);
        table[state.Id.Owner].Advance();
        attempts.End(state.Id);
        return committed(state);
    }

    private sealed class Accepting(InstanceState state, Accept question) : Attempt(state, question.Ballot, question);
}
