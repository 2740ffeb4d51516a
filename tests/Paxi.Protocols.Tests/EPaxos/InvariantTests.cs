using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

public sealed class InvariantTests
{
    private static readonly ReplicaId One = new(1, 1);
    private static readonly ReplicaId Other = new(1, 2);
    private static readonly Instance First = new(Other, 1);

    [Fact]
    public void A_ballot_never_decreases()
    {
        var state = new InstanceState(First) { Promised = new Ballot(2, One) };
        AssertViolates("a ballot never decreases", () => state.Promised = new Ballot(1, One));
    }

    [Fact]
    public void A_committed_instance_never_changes()
    {
        var state = new InstanceState(First) { Phase = Phase.Committed };
        AssertViolates("a committed instance never changes", () => state.Phase = Phase.Accepted);
    }

    [Fact]
    public void An_instance_executes_once()
    {
        var executed = new ExecutedSet();
        var graph = new ExecutionGraph(executed, Commands.Machine, static _ => { });
        graph.Add(new Execute(First, null, Frontier.Empty.With(new Instance(One, 1)), IsAsked: false));
        executed.Add(First);
        AssertViolates(
            "an instance executes once",
            () => graph.Add(new Execute(new Instance(One, 1), null, Frontier.Empty, IsAsked: false)));
    }

    [Fact]
    public void Stale_and_contradicting_messages_violate_no_invariant()
    {
        var agreement = new Lone([One, Other, new(1, 3)]).Parts;
        var proposal = new Proposal(Commands.Of(1, new Get("x")), 1, Frontier.Empty, 0);
        agreement.Take(new Recover(First, new Ballot(5, Other)));
        agreement.Take(new Accept(Other, First, new Ballot(4, Other), proposal, Frontier.Empty));
        agreement.Take(new Refused(First, new Ballot(3, Other)));
        agreement.Take(new Commit(Other, First, IsNoOp: true, null, Frontier.Empty));
        agreement.Take(new Commit(Other, First, IsNoOp: false, proposal, Frontier.Empty));
        agreement.Take(new Accept(Other, First, new Ballot(6, Other), proposal, Frontier.Empty));
        Assert.True(agreement.Table.Find(First) is { IsCommitted: true, IsNoOp: true, Promised.Counter: 5 });
    }

    private static void AssertViolates(string rule, Action action) =>
        Assert.Contains(rule, Assert.ThrowsAny<InvalidOperationException>(action).Message, StringComparison.Ordinal);
}
