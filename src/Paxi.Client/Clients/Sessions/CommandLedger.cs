using Paxi.Actors.Remoting;

namespace Paxi.Actors.Clients;

/// <summary>Accounts for the commands of a session, from their acceptance until they end with one reply.</summary>
internal sealed class CommandLedger(IRequestSink sink)
{
    /// <summary>The total size of the commands that have not ended.</summary>
    public long Bytes { get; private set; }

    /// <summary>The kind of a timeout. It is the reason of the last refusal, if no result has arrived since.</summary>
    public FailureKind TimeoutKind { get; set; } = FailureKind.TimedOut;

    public void Add(PendingCommand command) => Bytes += command.Body.Length;

    /// <summary>Releases a command that moves to another session.</summary>
    public void Remove(PendingCommand command) => Bytes -= command.Body.Length;

    /// <summary>Prefixes a command with a continuation: bytes that a replica requires in the next attempt.</summary>
    public void Continue(PendingCommand command, ReadOnlyMemory<byte> given) => Bytes += command.Continue(given);

    public void End(PendingCommand command, Reply reply)
    {
        if (command.HasEnded)
        {
            throw new InvalidOperationException($"a command ends only once, but {command.Sequence} has already ended");
        }

        Bytes -= command.Body.Length;
        sink.Ended(reply.Outcome);
        command.End(reply);
    }

    /// <summary>Ends an unanswered command. It has failed if it was never sent, and is otherwise unknown.</summary>
    public void Abandon(PendingCommand command, Cause reason)
    {
        if (command.Fallback is { } reply && reason == Cause.TimedOut)
        {
            End(command, reply);
            return;
        }

        var why = (command.LastError?.Text ?? sink.ConnectionError) is { } error ? $"; {error}" : "";
        why += sink.IsClusterReplaced ? $". {ClusterPin.Replaced}" : "";
        var kind = KindOf(command, reason.Kind);
        End(command, command.SentAttempts == 0
            ? Replies.Failed($"{reason.Text} before it was sent{why}", kind)
            : Replies.Unknown($"{reason.Text} before it was answered{why}", kind));
    }

    private FailureKind KindOf(PendingCommand command, FailureKind reason) => reason switch
    {
        FailureKind.ClientStopped => reason,
        _ when sink.IsClusterReplaced => FailureKind.ClusterReplaced,
        FailureKind.TimedOut => command.LastError?.Kind ?? TimeoutKind,
        _ => reason,
    };
}
