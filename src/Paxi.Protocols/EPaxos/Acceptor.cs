using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// Votes on EPaxos instances, and answers recoveries (figures 3 and 5 in the EPaxos* paper). A vote lists the known
/// instances that conflict with the proposal. EPaxosMessages.cs defines the other terms.
/// </summary>
internal sealed class Acceptor(ReplicaContext context, InstanceTable table, Outbox outbox, Voters voters, ITimeProvider clock)
{
    /// <summary>The most instances of one owner to compare. Older ones count as conflicts, which is safe.</summary>
    private const int MaxCompared = 4 * EPaxosOptions.Window;

    private readonly IStateMachine _machine = context.OwnStateMachine;

    /// <summary>
    /// The proposal's dependencies, plus the known conflicts and what checkpoints require (the floor).
    /// </summary>
    /// <param name="coordinator">The replica whose instances are skipped, because it has ordered them.</param>
    public Frontier DependenciesOf(Proposal proposal, ReplicaId? coordinator)
    {
        var dependencies = proposal.After;
        foreach (var column in table.Columns)
        {
            if (column.Owner != coordinator)
            {
                var known = Math.Max(proposal.After[column.Owner], table.Floor[column.Owner]);
                dependencies = dependencies.With(new Instance(column.Owner, LastConflict(column, proposal, known)));
            }
        }

        return dependencies;
    }

    /// <param name="proposal">Null for a no-op.</param>
    public void Vote(InstanceState state, Phase phase, Proposal? proposal, Frontier dependencies)
    {
        (state.Phase, state.Voted, state.IsNoOp, state.Dependencies) = (phase, state.Promised, proposal is null, dependencies);
        table.Save(state, proposal);
        if (context.Observer.Watches)
        {
            ReportVote(state.Id, state.Voted, proposal?.Batch ?? Batch.NoOp, dependencies);
        }
    }

    /// <summary>Promises to take no part in lower ballots of this instance.</summary>
    public void Join(InstanceState state, Ballot ballot)
    {
        if (ballot > state.Promised && !state.IsCommitted)
        {
            (state.Promised, state.JoinedAt) = (ballot, clock.MonotonicClock);
            table.Save(state);
        }
    }

    public void On(PreAccept message)
    {
        var (id, proposal) = message;
        if (JoinOrReply(id, Ballot.Zero, id.Owner) is { Phase: < Phase.Accepted } state)
        {
            Vote(state, Phase.PreAccepted, proposal, state.Phase == Phase.None ? DependenciesOf(proposal, id.Owner) : state.Dependencies);
            outbox.Send(id.Owner, new PreAccepted(context.Self, id, state.Dependencies));
        }
    }

    public void On(Accept message)
    {
        if (JoinOrReply(message.Instance, message.Ballot, message.From) is { } state)
        {
            Vote(state, Phase.Accepted, message.Proposal, message.Dependencies);
            outbox.Send(message.From, new Accepted(context.Self, state.Id, message.Ballot));
        }
    }

    public void On(Recover message)
    {
        var (id, ballot) = message;
        if (JoinOrReply(id, ballot, ballot.Owner) is { } state)
        {
            outbox.Send(ballot.Owner, new Recovered(context.Self, id, ballot, state.Phase, state.Voted, state.Value, state.Dependencies));
        }
    }

    public void On(Validate message)
    {
        var (id, ballot, proposal) = message;
        if (JoinOrReply(id, ballot, ballot.Owner) is not { Phase: < Phase.Accepted } state)
        {
            return;
        }

        table.Save(state, proposal);
        var rivals = new List<Rival>();
        var isRefuted = table.Columns.Any(column => column.Owner != id.Owner && Refutes(column, id, proposal, rivals));
        outbox.Send(ballot.Owner, new Validated(context.Self, id, ballot, isRefuted, isRefuted ? [] : rivals));
    }

    /// <summary>
    /// Joins the ballot, or returns null after replying with a commit or a refusal. A truncated instance gets no reply,
    /// because its votes are no longer known; heartbeats lead the sender to a snapshot instead.
    /// </summary>
    private InstanceState? JoinOrReply(Instance id, Ballot ballot, ReplicaId asker)
    {
        switch (table.Open(id))
        {
            case null:
                return null;
            case { IsCommitted: true } state:
                outbox.Send(asker, state.ToCommit(context.Self));
                return null;
            case var state when state.Promised > ballot:
                outbox.Send(asker, new Refused(id, state.Promised));
                return null;
            case var state:
                Join(state, ballot);
                return state;
        }
    }

    private long LastConflict(Column column, Proposal proposal, long known)
    {
        for (var index = column.Top; index > known; index--)
        {
            if (column.Top - index >= MaxCompared || column[index]?.Proposal?.Conflicts(proposal, _machine) == true)
            {
                return index;
            }
        }

        return known;
    }

    /// <summary>
    /// Whether one owner's instances prove that the proposal missed the fast path. If not, adds its rivals: the
    /// uncommitted instances that conflict with it, while neither depends on the other.
    /// </summary>
    private bool Refutes(Column column, Instance id, Proposal proposal, List<Rival> rivals)
    {
        var known = proposal.After[column.Owner];
        if (known < column.Cut)
        {
            return true;
        }

        foreach (var other in column.Between(known, column.Top))
        {
            var (theirs, after) = other.IsCommitted ? (other.Value, other.Dependencies) : (other.Proposal, other.Proposal?.After);
            if (theirs is null || after!.Contains(id) || !theirs.Conflicts(proposal, _machine))
            {
                continue;
            }

            if (other.IsCommitted)
            {
                return true;
            }

            rivals.Add(new Rival(other.Id, voters.IsOrphan(other.Id, theirs)));
        }

        return false;
    }

    private void ReportVote(Instance id, Ballot ballot, Batch batch, Frontier dependencies) =>
        outbox.Then(() => context.Observer.Accepted(context.Self, id, ballot, batch, dependencies.ToRanges()));
}
