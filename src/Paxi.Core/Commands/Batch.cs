namespace Paxi.Actors.Commands;

/// <summary>
/// Encoded commands that are sent, voted on and executed together. Leaders, acceptors and journals never decode them.
/// <code>
/// batch   := block*
/// block   := session u64, lowest varint, count varint, command{count}
/// command := sequence varint, length varint, body{length}
/// </code>
/// <c>lowest</c> is the session's lowest outstanding sequence number: everything below it was answered and may be
/// forgotten. The body belongs to the state machine. A batch without commands is a no-op.
/// </summary>
public class Batch(int count, ReadOnlyMemory<byte> payload)
{
    /// <summary>
    /// The reserved session of commands that a protocol writes to its log for its own use. None of them is a read. Each
    /// starts with what transcripts show of it: an action and an object as strings, and a number.
    /// </summary>
    public const ulong OwnSession = ulong.MaxValue;

    /// <summary>Fills a slot in which nothing is to be executed.</summary>
    public static readonly Batch NoOp = new(0, default);

    /// <summary>The number of commands in all blocks.</summary>
    public int Count { get; } = count;

    /// <summary>The blocks, one after another.</summary>
    public ReadOnlyMemory<byte> Payload { get; } = payload;

    /// <summary>Whether there is no command in it.</summary>
    public bool IsNoOp => Count == 0;

    /// <summary>
    /// Wraps some of this batch's commands as a batch of the same kind. A part of a client's request is still a
    /// client's request, which the gateway can refuse or forward.
    /// </summary>
    /// <param name="block">One block, of the same session as this batch.</param>
    public virtual Batch Part(Batch block) => block;

    /// <summary>Whether the other has the same commands, byte for byte.</summary>
    public bool ContentEquals(Batch other) => Count == other.Count && Payload.Span.SequenceEqual(other.Payload.Span);
}
