using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// Handles the requests that a replica has refused, for example because it is overloaded or knows no leader. A refusal
/// proves nothing about the attempts in other requests, so most refused commands are retried with their numbers.
/// </summary>
internal sealed class RefusalHandler(
    ReadMode mode, SessionLifecycle session, CommandWindow window, CommandLedger ledger, CommandSender sender,
    ReplyTimer timer)
{
    /// <summary>
    /// Retries or ends the commands of a request. The refusal may apply to only some of them, because different
    /// replicas may lead different objects or groups.
    /// </summary>
    /// <returns>True if commands have left the window, so that queued ones may fit.</returns>
    public bool OnRefusal(ClientRefusal refusal, long now)
    {
        // A gateway holds a request while it waits for a leader, so its refusal often comes after the next attempt.
        ledger.TimeoutKind = refusal switch
        {
            { Reason: RefusalReason.Overloaded } => FailureKind.Overloaded,
            { Reason: RefusalReason.NoLeader, Leader: null } when mode != ReadMode.Any => FailureKind.NoQuorum,
            _ => ledger.TimeoutKind,
        };
        var refused = window.InFlight.Where(one => one.Request == refusal.Request && !one.IsRefusedOrLost).ToList();
        if (refused.Count == 0)
        {
            return false;
        }

        timer.OnHeard(now);
        if (refusal.Reason == RefusalReason.Unsupported)
        {
            refused.ForEach(EndUnsupported);
            return true;
        }

        if (sender.Replicas.IsProbe(refusal.Request))
        {
            // This says nothing about the replica that the session uses.
            sender.ResendSoon(command => command.Request == refusal.Request, now);
        }
        else if (refusal.Reason == RefusalReason.NoLeader && refused[0].IsPinned
            && refused is not [{ WasSentAlone: true }])
        {
            // A replica refuses a whole block if it cannot serve the keys of one read.
            foreach (var command in refused)
            {
                (command.WasSentAlone, command.Attempt) = (true, AttemptState.RefusedOrLost);
                sender.SendAlone(command, command.Target, now);
            }
        }
        else if (refusal.Reason == RefusalReason.NoLeader && refused.TrueForAll(
            command => command.IsHeld && (command.IsPinned || command.SentAttempts >= sender.ReplicaCount)))
        {
            // No address is left to try. The watch falls back to an unpinned read, or to a linearizable one, which any
            // replica forwards.
            foreach (var command in refused)
            {
                window.Remove(command);
                ledger.End(command, Replies.Failed(Replies.NotHeld, FailureKind.Unavailable));
            }

            return true;
        }
        else
        {
            sender.BackOff(refusal, refused, now);
        }

        return false;
    }

    /// <summary>
    /// Records that the keys of some commands lack a quorum, and gives up the sequence numbers of those that can move
    /// to the deferred session. A write can move only if its single attempt was refused. Any other write keeps its
    /// number, because it could otherwise take effect twice.
    /// </summary>
    /// <returns>The commands that have left this session.</returns>
    public List<PendingCommand> OnQuorumNotice(QuorumNotice notice, bool isDeferred, long now)
    {
        sender.Replicas.OnQuorumNotice();
        var obstacle = new Cause(FailureKind.NoQuorum, notice.Reason);
        var moved = new List<PendingCommand>();
        foreach (var sequence in notice.Sequences)
        {
            if (window.Find(sequence) is not { IsOpening: false, MayBeResent: true } command)
            {
                continue;
            }

            command.LastError = obstacle;
            window.MarkStalled(command);
            if (notice.IsRefused && !isDeferred
                && (command.IsRead || command is { SentAttempts: 1, IsContinued: false }))
            {
                MoveOut(command, now);
                moved.Add(command);
            }
        }

        sender.ResendLater(window.FindAll(notice.Sequences), now);
        return moved;
    }

    private void MoveOut(PendingCommand command, long now)
    {
        if (command.SentAttempts == 1)
        {
            // The replica serves other keys, so the session stays with it or returns to it.
            sender.Replicas.OnResult(command.Request, CommandStatus.Done);
            sender.Replicas.OnServed(command.Target, command.SentAt);
            timer.OnHeard(now);
        }

        window.Remove(command);
        ledger.Remove(command);
        (command.Sequence, command.Request, command.SentAttempts) = (0, 0, 0);
    }

    private void EndUnsupported(PendingCommand command)
    {
        window.Remove(command);
        var error = mode == ReadMode.Log
            ? "refused: no replica accepts this kind of request"
            : $"refused: this protocol has no {mode.ToString().ToLowerInvariant()} reads; use the read mode log or any";
        if (command.IsOpening)
        {
            session.FailOpening(new Cause(FailureKind.Unsupported, error));
        }
        else
        {
            ledger.End(command, command.IsRead || command.SentAttempts == 1
                ? Replies.Failed(error, FailureKind.Unsupported)
                : Replies.Unknown($"{error}; an earlier attempt may have taken effect", FailureKind.Unsupported));
        }
    }
}
