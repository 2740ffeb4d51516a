using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

/// <summary>
/// One block of commands of one session. A client sends it to the links actor of a replica, whose gateway forwards it
/// to the leader or owner if necessary.
/// </summary>
/// <param name="Session">The session ID. It is repeated here so that the block need not be parsed.</param>
/// <param name="Request">The client's number for this message. A <see cref="ClientRefusal"/> echoes it.</param>
/// <param name="Mode">The read mode for a block of reads. Otherwise <see cref="ReadMode.Log"/>.</param>
/// <param name="Block">A batch of exactly one block.</param>
public sealed record ClientRequests(ulong Session, long Request, ReadMode Mode, Batch Block) : IWireMessage
{
    public int SizeHint => 64 + Block.Payload.Length;

    /// <summary>The trace contexts of the traced commands. The transport sends them first.</summary>
    internal CommandTraces? Traces { get; init; }

    /// <summary>A replica with the other kind of state machine refuses the commands.</summary>
    internal MachineKind Machine { get; init; }
}

/// <summary>A message from a replica to a client.</summary>
internal interface IClientReply : IWireMessage
{
    /// <summary>The session that the message concerns.</summary>
    ulong Session { get; }
}

/// <summary>
/// Results of executed commands of one session.
/// <code>
/// results := result{count}
/// result  := sequence varint, status u8, length varint, body{length}
/// </code>
/// </summary>
/// <param name="Session">The session that the commands belong to.</param>
/// <param name="Leader">
/// The replica to ask first next time. It is the one that proposed the commands or, if every replica proposes, the one
/// that was asked.
/// </param>
/// <param name="Slot">The slot in which they were decided. For a read outside the log, the last executed slot.</param>
/// <param name="Ballot">The ballot of that replica.</param>
/// <param name="Executed">The last slot that the replica had executed when it answered.</param>
/// <param name="Count">The number of results.</param>
/// <param name="Results">The results in the format above, as a slice of the message.</param>
internal sealed record ClientReplies(
    ulong Session, ReplicaId Leader, long Slot, Ballot Ballot, long Executed, int Count, ReadOnlyMemory<byte> Results)
    : IClientReply;

/// <summary>The replica accepted none of the commands of a request, so this request had no effect.</summary>
/// <param name="Session">The session that sent the request.</param>
/// <param name="Request">The client's number for that request.</param>
/// <param name="Reason">Why the request was refused.</param>
/// <param name="Leader">The replica to ask instead, if one is known.</param>
internal sealed record ClientRefusal(ulong Session, long Request, RefusalReason Reason, ReplicaId? Leader)
    : IClientReply;

/// <summary>
/// The roles that accepted requests of this session have stopped because a new epoch starts. Unanswered commands may be
/// lost. The client should resend them to the same replica, which holds them until its roles have restarted.
/// </summary>
/// <param name="Session">The session that sent the requests.</param>
internal sealed record ClientInterrupted(ulong Session) : IClientReply;

/// <summary>Why a replica refused a request.</summary>
public enum RefusalReason : byte
{
    /// <summary>A bounded queue is full: retry after a pause.</summary>
    Overloaded = 0,

    /// <summary>No leader is known: retry here or elsewhere.</summary>
    NoLeader = 1,

    /// <summary>
    /// The request is malformed, or asks for what this protocol does not offer (for example a read mode).
    /// </summary>
    Unsupported = 2,
}
