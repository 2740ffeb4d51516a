using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A replicated state machine. Every replica executes the same commands in the same order, one at a time, on one
/// thread. Execution must be deterministic and depend only on the state and the command: do not use clocks, randomness
/// or I/O, and do not iterate over hash-ordered collections.
/// </summary>
public interface IStateMachine
{
    /// <summary>
    /// Executes one command and writes its result. An invalid command must have no effect and throw
    /// <see cref="InvalidCommandException"/>, whose message is sent to the client. Any other exception is treated as a
    /// bug and stops the replica.
    /// </summary>
    /// <param name="command">
    /// The command in the state machine's own encoding. It is valid only during the call. It is never empty, because an
    /// empty body opens a session (<c>ReplicatedState</c>).
    /// </param>
    /// <param name="result">Receives the result, in the state machine's own encoding.</param>
    void Execute(ReadOnlySpan<byte> command, IBufferWriter<byte> result);

    /// <summary>
    /// Returns true for a command that changes nothing. Such a command may be answered outside the log and is not
    /// recorded in the session. It must not throw, and may return either value for an invalid command.
    /// </summary>
    bool IsReadOnly(ReadOnlySpan<byte> command);

    /// <summary>True if the two commands do not commute: one writes what the other reads or writes.</summary>
    /// <remarks>It must depend only on the commands, because it may be called while another thread executes.</remarks>
    bool Conflicts(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right);

    /// <summary>Writes the entire state. Equal states must write equal bytes.</summary>
    /// <remarks>
    /// A snapshot has at most 1 GiB (<c>ReplicatedState.MaxWholeSnapshotBytes</c>). A larger state needs
    /// <see cref="IPartedStateMachine"/>. Beyond the limit, the writer throws an exception.
    /// The replica logs this and continues without truncating its log, which stops accepting commands at
    /// <c>LogStore.LargestWindow</c> slots. To stay below the limit, let <see cref="Execute"/> throw
    /// <see cref="InvalidCommandException"/> for a command that would exceed it.
    /// </remarks>
    void WriteSnapshot(IBufferWriter<byte> snapshot);

    /// <summary>Replaces the entire state with what <see cref="WriteSnapshot"/> wrote.</summary>
    /// <exception cref="Wire.WireFormatException">
    /// The bytes are not a valid snapshot. The state is unchanged.
    /// </exception>
    void ReadSnapshot(ReadOnlyMemory<byte> snapshot);
}

/// <summary>
/// The state machine rejects a command, which had no effect. The message gives the reason in one line.
/// </summary>
public sealed class InvalidCommandException(string message) : Exception(message);
