using System.Buffers;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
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
