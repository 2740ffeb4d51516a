using System.Buffers;
using System.Buffers.Binary;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Xunit;
using static Paxi.Actors.Tests.StateMachines.Batches;

namespace Paxi.Actors.Tests.StateMachines;

/// <summary>Commands and results of a user's state machine that no frame of the network holds.</summary>
public sealed class FrameBoundsTests
{
    private const int TooLong = ResultBlocks.MaxResultBytes + 1;

    [Fact]
    public void A_command_that_is_too_long_never_leaves_and_is_not_taken()
    {
        var largest = new byte[BatchReader.MaxCommandBytes];
        Assert.Equal(largest.Length, new Invoke(largest, false).Encode().Length);
        var fault = Assert.Throws<InvalidCommandException>(() => new Invoke(new byte[largest.Length + 1], false).Encode());
        Assert.Equal("a command has at most 3145728 bytes; this one has 3145729", fault.Message);

        Assert.True(BatchReader.TryValidate(BatchWriter.Block(1, 1, [(1, largest)]), out _));
        var larger = BatchWriter.Block(1, 1, [(1, new byte[BatchReader.MaxBlockBytes])]);
        Assert.False(BatchReader.TryValidate(larger, out var error));
        Assert.Contains("at most", error, StringComparison.Ordinal);
    }

    [Fact]
    public void An_oversized_result_is_dropped_for_a_write_and_invalid_for_a_read()
    {
        var state = new ReplicatedState(new Blower(), new SessionLimits());
        var ended = state.Run(Open(1), Block(1, 1,
            (2, Blow(TooLong - 1, isReadOnly: false)),
            (3, Blow(TooLong, isReadOnly: false)),
            (4, Blow(TooLong, isReadOnly: true)),
            (5, Blow(-1, isReadOnly: false))));
        Assert.Equal([CommandStatus.Done, CommandStatus.Done, CommandStatus.ResultDropped], ended.Take(3).Select(one => one.Status));
        Assert.All(ended.Skip(3), one => Assert.Equal(CommandStatus.Invalid, one.Status));
        Assert.Equal([0, TooLong - 1, 0], ended.Take(3).Select(one => one.Result.Length));
        Assert.Equal("the result has 3145729 bytes; at most 3145728 fit a message", ended[3].Text);
        Assert.Equal(new string('x', 1024), ended[4].Text);

        var read = state.Read(Block(1, 1, (6, Blow(TooLong, isReadOnly: true)))).Decode();
        Assert.Equal(CommandStatus.Invalid, Assert.Single(read).Status);
    }

    private static Invoke Blow(int bytes, bool isReadOnly)
    {
        var body = new byte[5];
        BinaryPrimitives.WriteInt32LittleEndian(body, bytes);
        body[4] = isReadOnly ? (byte)1 : (byte)0;
        return new Invoke(body, isReadOnly);
    }

    /// <summary>Answers with as many bytes as it is told; with fewer than none it refuses, at length.</summary>
    private sealed class Blower : IStateMachine
    {
        public void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result)
        {
            var bytes = BinaryPrimitives.ReadInt32LittleEndian(command);
            if (bytes < 0)
            {
                throw new InvalidCommandException(new string('x', TooLong));
            }

            result.Write(new byte[bytes]);
        }

        public bool IsReadOnly(ReadOnlySpan<byte> command) => command[4] == 1;

        public bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) => true;

        public void WriteSnapshot(IBufferWriter<byte> snapshot)
        {
        }

        public void ReadSnapshot(ReadOnlyMemory<byte> snapshot)
        {
        }
    }
}
