using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>
/// Applies the results that replicas send for a session's commands. Most results complete their command. The others
/// make the client send it again: in a new session if this one has expired, or with a <see cref="Continuation"/>. A
/// continuation is a choice that a replica made for the command, such as a version, and that every retry must carry.
/// </summary>
/// <remarks>
/// <see cref="PendingCommand.SentAttempts"/> counts only the attempts that may take effect. This class lowers it when a
/// result proves that one had none. At zero, a write can safely fail or move to a new session.
/// </remarks>
internal sealed class ResultHandler(
    ReadMode mode, SessionLifecycle session, CommandQueue queue, CommandWindow window, CommandLedger ledger,
    CommandSender sender, OverdueCommands overdue, StoreRetries storeRetries, TimeSpan retryInterval)
{
    /// <summary>The retry intervals for which one attempt's result may be queued after another's answer.</summary>
    private const int OvertakenResultIntervals = 4;

    private readonly RecentExecutions _resent = new();

    public void OnResult(in ResultReader result, ClientReplies from, ref FollowUp followUp, long now)
    {
        var command = window.Find(result.Sequence);
        if (command is not null)
        {
            overdue.OnResult(command, result.Body.Length, now);
        }

        // Only a write in an object's log has a slot that identifies its execution.
        if (command is { SentAttempts: > 1, IsRead: false } && from.Slot > 0 && sender.Replicas.HasNoLeader)
        {
            _resent.Add(result.Sequence, from);
        }

        // No command has the number 0, with which a replica asks for a new session.
        if (result is { Status: CommandStatus.SessionExpired, Sequence: 0 } && mode == ReadMode.Log)
        {
            session.OnRenewalRequested(result.Floor);
            return;
        }

        if (result.Status == CommandStatus.SessionExpired && mode == ReadMode.Log)
        {
            session.OnExpired(command, result.Floor);
            if (command is not null)
            {
                window.Remove(command);
                (followUp.Expired ??= []).Add(command);
            }

            return;
        }

        // SessionExpired shows only that this copy of a write was not executed. Another copy may have been executed
        // before the session expired, and the record of that is gone. NotRepeated follows it if the replicas make no
        // copies of their own. If the client made only one attempt too, there is no other copy. The write then counts
        // as never sent, and QueueForNewSession may send it again.
        if (result.Status == CommandStatus.NotRepeated && followUp.Expired?[^1] is { SentAttempts: 1 } only
            && only.Sequence == result.Sequence)
        {
            only.SentAttempts = 0;
            return;
        }

        if (command is null)
        {
            if (!_resent.Contains(result.Sequence, from))
            {
                overdue.OnSurplusResult(result.Sequence, now);
            }

            return;
        }

        if (Denials.IsDenial(from, result.Status))
        {
            OnDenied(command, $"denied: {Encoding.UTF8.GetString(result.Body.Span)}");
        }
        else if (result.Status == CommandStatus.ResultDropped && command is { SentAttempts: > 1, IsUrgent: false })
        {
            // This short answer to a copy may have overtaken the result, which waits on the link to another replica.
            command.Fallback = Replies.Of(command, result.Status, result.Body, from);
            command.Deadline = Math.Min(command.Deadline, now + (OvertakenResultIntervals * retryInterval.Ticks));
            command.RetryAt = PendingCommand.NeverAgain;
            window.MarkStalled(command);
            sender.WakeAt(command.Deadline);
        }
        else if (result.Status != CommandStatus.Continue)
        {
            Finish(command, result.Status, result.Body, from, now);
        }
        else if (!command.IsContinued && !command.IsOpening)
        {
            // A retry may have reached another replica that chose another continuation. The first answer wins.
            sender.Replicas.OnResult(command.Request, result.Status);
            ledger.Continue(command, result.Body);
            (followUp.Continued ??= []).Add(command);
        }
    }

    public void AfterResults(FollowUp followUp, long now)
    {
        sender.Replicas.OnReplies(isIdle: window.Count == 0);
        if (overdue.HasReleased)
        {
            // Until the timer fires, the results that are arriving now can still show that nothing was lost.
            sender.WakeAt(now);
        }

        if (followUp.Expired is { } expired)
        {
            if (session.IsAssigned)
            {
                // The session has left its replica, and the next one must not wait for the commands that stayed there.
                var left = window.InFlight.Where(command => command.Target != expired[0].Target).ToList();
                left.ForEach(window.Remove);
                expired.AddRange(left);
            }

            QueueForNewSession(expired);
        }

        if (followUp.Continued is { } continued)
        {
            // The target is now the replica that answered. A later result of the same message may have ended some.
            continued.RemoveAll(command => window.Find(command.Sequence) != command);
            sender.Resend(continued.OrderBy(static command => command.Sequence), sender.Replicas.Target, now);
        }
    }

    private void Finish(
        PendingCommand command, CommandStatus status, ReadOnlyMemory<byte> body, ClientReplies from, long now)
    {
        window.Remove(command);
        window.OnResult(command, now);
        sender.Replicas.OnResult(command.Request, status);
        if (status == CommandStatus.Done && command.SentAttempts == 1)
        {
            sender.Replicas.OnServed(command.Target, command.SentAt);
        }

        if (status == CommandStatus.Done && !command.IsRead)
        {
            session.OnAccepted(now);
            sender.Replicas.OnCommitted(from);
        }

        if (StoreRequest.IsNeededBy(command.Command))
        {
            storeRetries.OnResult(command, status, body, from, now);
        }
        else if (!command.IsOpening)
        {
            ledger.End(command, Replies.Of(command, status, body, from));
        }
        else if (status == CommandStatus.Done)
        {
            sender.Replicas.OnOpened(from);
            session.OnOpened(sender.Replicas.HasNoLeader, now);
        }
        else
        {
            session.FailOpening(new Cause(FailureKind.Unavailable, $"no session was opened: status {(byte)status}"));
        }
    }

    /// <summary>
    /// Handles an attempt that lacked a permission. Each replica has its own access rules, so a write has failed only
    /// when all its attempts were denied. Until then it waits for the other answers, and no timeout resends it. An
    /// urgent command is still resent, because its other attempt may be lost and another replica may permit it.
    /// </summary>
    private void OnDenied(PendingCommand command, string error)
    {
        // The attempts of a continued command are counted from zero again, and this may be an earlier one.
        if (!command.IsOpening && !command.IsRead && (command.IsContinued || --command.SentAttempts > 0))
        {
            command.LastError = new Cause(FailureKind.PermissionDenied, $"one attempt was {error}");
            command.RetryAt = command.IsUrgent ? command.RetryAt : PendingCommand.NeverAgain;
            return;
        }

        window.Remove(command);
        if (command.IsOpening)
        {
            session.FailOpening(new Cause(FailureKind.PermissionDenied, error), isFullMessage: true);
        }
        else
        {
            ledger.End(command, Replies.Failed(error, FailureKind.PermissionDenied));
        }
    }

    /// <summary>
    /// Handles commands whose session has expired. Reads, and writes that certainly had no effect, are retried in a new
    /// session. The others have an unknown outcome.
    /// </summary>
    private void QueueForNewSession(List<PendingCommand> expired)
    {
        var retried = new List<PendingCommand>();
        foreach (var command in expired.Where(static command => !command.IsOpening))
        {
            if (command.SentAttempts == 0 || command.IsRead)
            {
                (command.Sequence, command.Request, command.Attempt) = (0, 0, AttemptState.RefusedOrLost);
                retried.Add(command);
            }
            else
            {
                ledger.End(command, Replies.Unknown(
                    "the session expired; an earlier attempt may have taken effect", FailureKind.ResultLost));
            }
        }

        queue.Prepend(retried);
    }

    /// <summary>The work that remains after the last result of a message.</summary>
    public struct FollowUp
    {
        /// <summary>The commands whose session has expired, which have left the window.</summary>
        public List<PendingCommand>? Expired { get; set; }

        /// <summary>The commands that a replica wants again with its continuation.</summary>
        public List<PendingCommand>? Continued { get; set; }
    }
}
