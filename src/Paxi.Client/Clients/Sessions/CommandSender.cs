namespace Paxi.Actors.Clients;

/// <summary>
/// Sends the commands of a session, and sends them again on evidence of their loss. It never ends a command or
/// changes the number of one in flight, so nothing here can make a write execute twice. Replicas are named by their
/// index in the settings, and times are ticks of the monotonic clock.
/// </summary>
/// <remarks>
/// The target is the replica that gets new commands. While the session uses another zone than it prefers, it sometimes
/// sends a block to a local replica instead. That block is a probe: if it is served, the session returns to its zone.
/// A trial is one overdue command that is resent to find out whether the others are lost
/// (<see cref="OverdueCommands"/>). A held read is the long poll of a watch.
/// </remarks>
/// <param name="block">Its block is empty between two calls of this class.</param>
internal sealed class CommandSender(
    SessionLifecycle session, CommandWindow window, BlockSender block, ReplicaSelector replicas, ReplyTimer timer,
    OverdueCommands overdue, SlowWrites slowWrites, Backoff backoff)
{
    public ReplicaSelector Replicas { get; private set; } = replicas;

    public int ReplicaCount => block.Replicas.Length;

    /// <summary>The earliest time at which the session has a retry, a deadline or a delayed batch to handle.</summary>
    public long Due { get; set; } = long.MaxValue;

    public void WakeAt(long time) => Due = Math.Min(Due, time);

    /// <summary>Numbers and sends as many queued commands as the window allows.</summary>
    public void SendQueued(CommandQueue queue, long now)
    {
        for (queue.MoveTo(window, block, now); !block.IsEmpty; queue.MoveTo(window, block, now))
        {
            SendNewBlock(now);
        }
    }

    /// <summary>Sends a command of the window in a block of its own.</summary>
    public void SendAlone(PendingCommand command, int target, long now)
    {
        block.Add(command);
        SendBlock(target, timer.Timeout(now), now);
    }

    /// <summary>Resends the commands that are lost, and one that is overdue.</summary>
    public void Retry(long now)
    {
        session.SuspendUnneededOpening(now);
        overdue.PostponeQueued(now);
        slowWrites.Wait(Replicas.Home, now);
        if (Replicas.HasNoLeader && window.IsCongested(now))
        {
            // No replica reports these as queued on a link. They may wait for their keys, and must not block others.
            Unanswered(now).ToList().ForEach(window.MarkStalled);
        }

        Resend(Unanswered(now).Where(command => Replicas.IsProbe(command.Request)), Replicas.Target, now);
        ResendReleased(now);
        if (Replicas.HasNoLeader)
        {
            // With one log, a trial cannot stay unanswered while other commands are served.
            ResendToReplacement(overdue.FindOvertaken(now), now);
        }

        ResendToNextReplica(now);
        var refusedOrLost = window.InFlight.Where(command => command.IsRefusedOrLost && command.RetryAt <= now);
        Resend(refusedOrLost, Replicas.Target, now);
    }

    /// <summary>Sends commands that are in flight again. They must ascend by their sequence numbers.</summary>
    public void Resend(IEnumerable<PendingCommand> commands, int target, long now)
    {
        foreach (var command in commands)
        {
            if (!block.HasRoomFor(command))
            {
                SendBlock(target, timer.Timeout(now), now);
            }

            block.Add(command);
        }

        if (!block.IsEmpty)
        {
            SendBlock(target, timer.Timeout(now), now);
        }
    }

    /// <summary>Resends lost commands to the current target, at once or when the pause ends.</summary>
    public void ResendSoon(Predicate<PendingCommand> isLost, long now)
    {
        foreach (var command in window.InFlight.Where(command => command.MayBeResent && isLost(command)))
        {
            (command.Attempt, command.RetryAt) = (AttemptState.RefusedOrLost, Math.Max(now, backoff.Until));
        }

        if (!backoff.IsPaused(now))
        {
            Retry(now);
        }
    }

    /// <summary>Pauses once for all refusals of requests that were sent before the pause, and then resends.</summary>
    public void BackOff(ClientRefusal refusal, List<PendingCommand> refused, long now)
    {
        // Held reads are refused one by one, and only the first of them is a reason to ask another replica.
        if (refused[0].Lane == ClientLane.Held && refused[0].Target != Replicas.Target)
        {
            WakeAt(now);
        }
        else if (!backoff.IsPaused(now))
        {
            backoff.Pause(now);
            WakeAt(backoff.Until);
            Replicas.OnRefusal(refusal, now);
        }

        foreach (var command in refused)
        {
            (command.Attempt, command.RetryAt) = (AttemptState.RefusedOrLost, backoff.Until);
        }
    }

    /// <summary>Restarts the reply timeout of commands that wait for a saturated link. Deadlines stay.</summary>
    public void PostponeRetries(IEnumerable<PendingCommand> commands, long now)
    {
        foreach (var command in commands.Where(static command => command.IsAwaited))
        {
            command.Postpone(now + timer.Interval);
        }
    }

    /// <summary>Resends dropped commands after a growing pause. An immediate retry could spin.</summary>
    public void ResendLater(IEnumerable<PendingCommand> dropped, long now)
    {
        foreach (var command in dropped.Where(static command => command is { IsAwaited: true, MayBeResent: true }))
        {
            command.Attempt = AttemptState.Dropped;
            command.RetryAt = Math.Min(command.RetryAt, NextAttemptAt(command, now));
            WakeAt(command.RetryAt);
        }
    }

    /// <summary>When <see cref="Retry"/> may next resend a command in flight, or ping its replica.</summary>
    public long DueOf(PendingCommand command)
    {
        var waitsForTrial = command.NeedsTrial && !Replicas.IsProbe(command.Request);
        var retryAt = waitsForTrial ? Math.Max(command.RetryAt, overdue.NextTrialAt) : command.RetryAt;
        return Math.Max(Math.Min(retryAt, slowWrites.PingDue(command)), backoff.Until);
    }

    /// <summary>Continues with another list of replicas, and resends what was sent to one that is not in it.</summary>
    /// <param name="settings">The settings with the new list.</param>
    /// <param name="home">The local replicas in it.</param>
    /// <param name="positions">For each replica of the previous list, its new index, or -1.</param>
    /// <param name="now">The current time.</param>
    public void OnReplicasChanged(ClientSettings settings, HomeZone home, int[] positions, long now)
    {
        block.Replicas = settings.Replicas;
        Replicas = Replicas.For(settings, home, Math.Max(0, positions[Replicas.Target]));
        var lost = window.InFlight.Where(command => positions[command.Target] < 0).ToHashSet();
        foreach (var command in window.InFlight)
        {
            command.Target = lost.Contains(command) ? Replicas.Target : positions[command.Target];
        }

        ResendSoon(lost.Contains, now);
    }

    private void ResendReleased(long now)
    {
        if (overdue.TakeReleased(now) is [_, ..] released)
        {
            ResendToReplacement(released, now);
            overdue.OnReleasedSent(released, now);
            WakeAt(overdue.NextTrialAt);
        }
    }

    private void ResendToReplacement(List<PendingCommand> lost, long now)
    {
        if (lost is [var first, ..])
        {
            Resend(lost, Replicas.Replacement(first.Target, now), now);
        }
    }

    /// <summary>Resends dropped commands, late ones that are urgent or held, and the trial if one is due.</summary>
    private void ResendToNextReplica(long now)
    {
        if (overdue.FindTrial(now) is null && Unanswered(now).All(static command => command.NeedsTrial))
        {
            return;
        }

        if (timer.MayRotate(now))
        {
            RotateRetryTarget(now);
        }

        var trial = overdue.FindTrial(now);
        var due = Unanswered(now).Where(command => !command.NeedsTrial || command == trial).ToList();
        foreach (var group in due.ToLookup(NextReplicaOf))
        {
            Resend(group, group.Key, now);
        }

        // An opening has no deadline, and its pause would delay commands that have only just arrived.
        foreach (var command in due.Where(static command => !command.IsOpening))
        {
            command.Trials++;
            command.Postpone(NextAttemptAt(command, now));
        }

        if (trial is not null)
        {
            overdue.OnTrialSent(trial, ReplicaCount, now);
        }
    }

    /// <summary>Retries skip the target, so with two replicas they would all go to one that may be down.</summary>
    private int NextReplicaOf(PendingCommand command) =>
        ReplicaCount == 2 && command.Target == Replicas.RetryTarget ? Replicas.Target : Replicas.RetryTarget;

    private void RotateRetryTarget(long now)
    {
        timer.OnRotated(now);
        Replicas.RotateRetries(now);

        // The answers to trials at other replicas can hide that the target is silent.
        if (!timer.IsSilent(now) && !Replicas.IsTargetUnreachable(now))
        {
            return;
        }

        // If the silent replica has lost the overdue commands, it has lost its latest ones too.
        Replicas.AbandonTarget(now);
        foreach (var command in Unanswered(PendingCommand.NeverAgain - 1)
            .Where(static command => command.NeedsTrial || command.IsHeld))
        {
            command.RetryAt = now;
        }
    }

    /// <summary>Sends new commands to the target, or to a local replica as a probe.</summary>
    private void SendNewBlock(long now)
    {
        Replicas.JoinOtherSessions(now);
        if (Replicas.UsesOtherZone && block.CanProbe)
        {
            Replicas.PingHome(now);
            if (Replicas.FindProbeTarget(now) is { } local)
            {
                Replicas.StartProbe(local, block.NextRequest, now);
                SendBlock(local, timer.ProbeTimeout, now);
                return;
            }
        }

        SendBlock(Replicas.Target, timer.Timeout(now), now);
    }

    private void SendBlock(int target, long timeout, long now)
    {
        if (timeout > timer.ShortTimeout && block.HasUrgent && !Replicas.IsProbe(block.NextRequest))
        {
            timeout = timer.ShortTimeout;
        }

        WakeAt(block.Send(session.Id, window.Lowest, target, timer.Limit(timeout, block.Deadline, now), now));
        WakeAt(slowWrites.PingDue(sentAt: now));
    }

    private long NextAttemptAt(PendingCommand command, long now) =>
        now + timer.WaitAfter(command.Trials, ReplicaCount, command.Deadline, now);

    private IEnumerable<PendingCommand> Unanswered(long due) =>
        window.InFlight.Where(command => !command.IsRefusedOrLost && command.RetryAt <= due);
}
