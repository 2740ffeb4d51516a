using System.Buffers;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.EPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>What a user's state machine is asked about conflicts.</summary>
public sealed class ConflictQuestionTests
{
    private readonly OneByteKeys _machine = new();

    [Fact]
    public void A_command_that_cannot_be_read_conflicts_and_stops_nobody() =>
        Assert.True(Proposed(1, clock: 1, [1]).Conflicts(Proposed(2, clock: 1, [2, 2]), _machine));

    [Fact]
    public void An_old_proposal_behind_a_backlog_costs_no_comparison_of_all_pairs()
    {
        const int Length = 1000;
        var (busy, late) = (new ReplicaId(1, 1), new ReplicaId(1, 2));
        var graph = new ExecutionGraph(new ExecutedSet(), _machine, static _ => { });
        graph.Add(new Execute(new(late, 1), Proposed(9, clock: 1, [0]), Frontier.Empty.With(new(busy, Length)), IsAsked: false));
        for (var index = Length; index > 0; index--)
        {
            var proposal = Proposed((ulong)(1 + (index % 2)), clock: 1 + index, [(byte)(index % 2)]);
            graph.Add(new Execute(new(busy, index), proposal, Frontier.Empty.With(new(busy, index - 1)), IsAsked: false));
        }

        Assert.Equal(0, graph.Pending);
        Assert.InRange(_machine.Questions, 0, 4 * Length);
    }

    private static Proposal Proposed(ulong session, long clock, byte[] command) =>
        new(BatchWriter.Block(session, 1, [(1, command)]), clock, Frontier.Empty, 0);

    private sealed class OneByteKeys : IStateMachine
    {
        public int Questions { get; private set; }

        public bool IsReadOnly(ReadOnlySpan<byte> command) => false;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
        {
            Questions++;
            return KeyOf(left) == KeyOf(right);
        }

        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result) => throw new NotSupportedException();

        public void WriteSnapshot(IBufferWriter<byte> snapshot) => throw new NotSupportedException();

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot) => throw new NotSupportedException();

        private static byte KeyOf(ReadOnlySpan<byte> command) =>
            command is [var key] ? key : throw new InvalidCommandException("a command has one byte");
    }
}
