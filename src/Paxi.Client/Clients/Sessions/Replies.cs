using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

/// <summary>Builds the replies with which a client completes commands.</summary>
internal static class Replies
{
    public const string Overloaded = SiblingsCodec.NoRoom;

    /// <summary>Why a held read fails when the client has tried all its addresses.</summary>
    public const string NotHeld = "no replica holds the watch; those that answered are stale or have no vote";
    public const string Stopped = "the client stopped";
    public const string CancelledUnsent = "cancelled before it was sent";

    public static Reply Failed(string error, FailureKind kind = FailureKind.Other) =>
        new() { Outcome = Outcome.Failed, Error = error, FailureKind = kind };

    /// <summary>The reply for a refused command, or null if the reason names no <see cref="StoreFault"/>.</summary>
    public static Reply? Refused(Command? command, string reason) =>
        StoreRequest.IsNeededBy(command) && StoreRefusals.Read(reason, out var line) is { } refusal
            ? Failed(line) with { Store = refusal }
            : null;

    /// <summary>The reply for a command that cannot be encoded.</summary>
    public static Reply Unsendable(Command command, InvalidCommandException fault) =>
        Refused(command, fault.Message) ?? Failed(fault.Message, FailureKind.Invalid);

    public static Reply Unknown(string error, FailureKind kind = FailureKind.Other) =>
        new() { Outcome = Outcome.Unknown, Error = error, FailureKind = kind };

    /// <summary>
    /// The reply for a final status. <see cref="CommandStatus.SessionExpired"/> is handled elsewhere.
    /// </summary>
    public static Reply Of(PendingCommand command, CommandStatus status, ReadOnlyMemory<byte> body, ClientReplies from)
    {
        return status switch
        {
            CommandStatus.Done => Done(command, body, from),
            CommandStatus.Invalid or CommandStatus.Refused or CommandStatus.Disputed =>
                Rejected(command, status, Encoding.UTF8.GetString(body.Span)),
            CommandStatus.AlreadyAnswered => Unknown(
                "an earlier attempt may have taken effect; the session no longer has its result",
                FailureKind.ResultLost),
            CommandStatus.ResultDropped =>
                Unknown("it took effect once, but the replicas no longer keep its result", FailureKind.ResultLost),
            _ => Unknown($"the replica answered with status {(byte)status}"),
        };
    }

    private static Reply Rejected(PendingCommand command, CommandStatus status, string reason)
    {
        var refused = Refused(command.Command, reason);
        var kind = refused?.FailureKind ?? FailureMarkers.KindOf(command.Command, status, reason);
        return status switch
        {
            CommandStatus.Invalid when command.IsRead || !command.AttemptsDiffer => refused ?? Failed(
                command.Command is SiblingCommand ? SiblingsCodec.Explain(reason) : $"invalid: {reason}", kind),

            // No attempt can take effect in a protocol that lacks the command. Locks and TTLs rely on this refusal.
            CommandStatus.Invalid when refused is { Store: StoreRefusal { Fault: StoreFault.NoOrder } } => refused,

            // The session table rejects a number that is too far above the lowest one. Another attempt, with a higher
            // lowest number, may have been accepted.
            CommandStatus.Invalid => Unknown($"one attempt was invalid: {reason}", kind),
            CommandStatus.Refused when command.IsRead || command.SentAttempts == 1 =>
                refused ?? Failed($"refused: {reason}", kind),
            CommandStatus.Refused => Unknown($"one attempt was refused, but another may take effect: {reason}", kind),
            _ => Unknown($"one replica refused it, and another may have executed it: {reason}", kind),
        };
    }

    private static Reply Done(PendingCommand command, ReadOnlyMemory<byte> body, ClientReplies from)
    {
        try
        {
            var reply = KeyValueCodec.ReadResult(command.Command!, body);
            return reply with
            {
                Store = command.Command is StoreOperation ? MissingRevisions.Mark(reply.Store!) : reply.Store,
                Slot = from.Slot,
                Ballot = from.Ballot,
                Executed = from.Executed,
                Leader = from.Leader,
            };
        }
        catch (WireFormatException fault)
        {
            return Unknown($"it was executed, but the result cannot be read: {fault.Message}", FailureKind.ResultLost);
        }
    }
}
