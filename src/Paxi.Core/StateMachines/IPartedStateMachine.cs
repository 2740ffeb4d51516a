using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A state machine whose state may be of any size: it is written and read in parts, and commands go on meanwhile. All
/// on the one thread that executes, so each call should take milliseconds only, whatever the size of the state. The
/// parts, joined, are what <see cref="IStateMachine.WriteSnapshot"/> writes.
/// </summary>
public interface IPartedStateMachine : IStateMachine
{
    /// <summary>
    /// About how many bytes the state has; asked at each write, so keep a count. A function of the state alone, the
    /// same in every version and after a restore: replicas refuse by it. As it stands here, nothing is ever refused.
    /// </summary>
    long StateBytes => 0;

    /// <summary>
    /// Once <see cref="StateBytes"/> has reached it, commands that <see cref="MayGrow"/> are refused. The same on every
    /// replica and in every version; to change it, keep it in the state and set it by a command. 8 GiB as it stands
    /// here.
    /// </summary>
    long MaxStateBytes => 8L << 30;

    /// <summary>
    /// False for a write that never makes the state larger: it is executed beyond the bound too, as reads are. Never
    /// throws.
    /// </summary>
    /// <remarks>Must look at the command alone: it may be asked of another instance.</remarks>
    bool MayGrow(ReadOnlySpan<byte> command) => true;

    /// <summary>
    /// Freezes the present state for reading: the parts, joined, are what <see cref="IStateMachine.WriteSnapshot"/>
    /// would have written now, whatever is executed meanwhile.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// Another one was not disposed of yet: there is one at a time.
    /// </exception>
    ISnapshotParts BeginSnapshot();

    /// <summary>
    /// Reads a snapshot in parts, cut anywhere. The present state stays, and may be used, until
    /// <see cref="ISnapshotTarget.Complete"/>.
    /// </summary>
    ISnapshotTarget BeginRestore();
}

/// <summary>
/// A frozen state that is read in parts, in order. What it holds, it gives up when it is disposed of, whether all was
/// read or not.
/// </summary>
public interface ISnapshotParts : IDisposable
{
    /// <summary>Writes the next part.</summary>
    /// <param name="part">Takes it.</param>
    /// <param name="bytes">About how many bytes it shall have, at least 1.</param>
    /// <returns>Whether more follows: false with the last part.</returns>
    bool Write(IBufferWriter<byte> part, int bytes);
}

/// <summary>
/// Takes the parts of a snapshot, in order. Disposed of before <see cref="Complete"/>, or after a call that threw, it
/// leaves the state as it was; after a call that threw it takes no more.
/// </summary>
public interface ISnapshotTarget : IDisposable
{
    /// <summary>Takes the next part.</summary>
    /// <param name="part">Of any length; valid only during the call.</param>
    /// <exception cref="Wire.WireFormatException">The bytes so far begin no snapshot.</exception>
    void Add(ReadOnlyMemory<byte> part);

    /// <summary>All parts were added: replaces the whole state by the snapshot's.</summary>
    /// <exception cref="Wire.WireFormatException">The bytes are no snapshot; the state is as it was.</exception>
    void Complete();
}
