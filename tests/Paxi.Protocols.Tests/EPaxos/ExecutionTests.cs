using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>What conflicts, and the order that follows.</summary>
public sealed class ExecutionTests
{
    private static readonly ReplicaId One = new(1, 1);
    private static readonly ReplicaId Other = new(1, 2);

    [Theory]
    [InlineData("set x", "set x", 2, true)]
    [InlineData("set x", "get x", 2, true)]
    [InlineData("get x", "get x", 2, false)]
    [InlineData("set x", "set y", 2, false)]
    [InlineData("get x, set y", "get x", 2, false)]
    [InlineData("get x, set y", "get z, get y", 2, true)]
    [InlineData("set x", "set y", 1, true)]
    [InlineData("set x", "get y", 1, false)]
    [InlineData("open", "set y", 2, true)]
    [InlineData("open", "get y", 2, false)]
    public void Commands_conflict_by_key_and_by_session(string first, string second, ulong secondSession, bool conflict)
    {
        var (one, other) = (Proposed(first, 1), Proposed(second, secondSession));
        Assert.Equal((conflict, conflict), (one.Conflicts(other, Commands.Machine), other.Conflicts(one, Commands.Machine)));
    }

    /// <summary>Tollman, Park and Ousterhout, EPaxos Revisited (2021): without pruning none of these would ever run.</summary>
    [Fact]
    public void A_chain_in_which_each_depends_on_the_next_is_executed_as_it_grows()
    {
        var order = new List<long>();
        var graph = new ExecutionGraph(new ExecutedSet(), Commands.Machine, commit => order.Add(commit.Proposal!.Clock));
        static Instance At(long step) => new(step % 2 == 1 ? One : Other, (step + 1) / 2);
        for (var step = 1; step <= 100; step++)
        {
            var after = Frontier.Empty.With(At(step + 1)).With(At(step - 2));
            graph.Add(new Execute(At(step), Proposed("set x", 1) with { Clock = step }, after, IsAsked: false));
            Assert.Equal(1, graph.Pending);
        }

        Assert.Equal(Enumerable.Range(1, 99).Select(static step => (long)step), order);
    }

    [Fact]
    public void A_long_backlog_is_executed_in_order_when_its_first_instance_comes()
    {
        const int Length = 50_000;
        var (next, proposal) = (1, Proposed("set x", 1));
        var graph = new ExecutionGraph(new ExecutedSet(), Commands.Machine, commit => Assert.Equal(next++, commit.Instance.Index));
        for (var index = Length; index > 0; index--)
        {
            graph.Add(new Execute(new(One, index), proposal with { Clock = index }, Frontier.Empty.With(new(One, index - 1)), IsAsked: false));
        }

        Assert.Equal(Length, graph.Executed.Prefix[One]);
    }

    [Fact]
    public void A_label_comes_back_with_its_gaps()
    {
        var (random, executed) = (new SeededRandom(1), new ExecutedSet());
        var all = Enumerable.Range(2, 60).Select(static step => new Instance(step % 2 == 0 ? One : Other, step / 2)).OrderBy(_ => random.Next()).ToList();
        for (var count = 1; count <= all.Count; count++)
        {
            executed.Add(all[count - 1]);
            executed = ExecutedSet.Read(executed.ToBytes());
            Assert.Equal(all.Take(count), all.Where(executed.Contains));
            Assert.Equal(count, executed.Count);
        }
    }

    private static Proposal Proposed(string text, ulong session)
    {
        KeyCommand[] parts = [.. text.Split(", ").Select(KeyCommand (part) => part[0] == 'g' ? new Get(part[^1..]) : new Set(part[^1..], "v"u8.ToArray()))];
        var batch = text == "open" ? BatchWriter.Block(session, 1, [(1, default)]) : Commands.Of(session, parts is [var one] ? one : new Transact([.. parts]));
        return new Proposal(batch, 1, Frontier.Empty, 0);
    }
}
