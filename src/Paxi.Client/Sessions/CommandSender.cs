using Paxi.Actors.Clients;

namespace Paxi.Client.Sessions;

/// <summary>
/// Sends the commands of a session, and retransmits them until they leave the window. It never ends a command or
/// changes the number of one in flight, so nothing here can make a write execute twice. Replicas are named by their
/// index in the settings, and times are ticks of the monotonic clock.
/// </summary>
/// <remarks>
/// The target is the replica that gets new commands. While the session uses another zone than it prefers, it sometimes
/// sends a block to a local replica instead. That block is a probe: if it is served, the session returns to its zone.
/// </remarks>
/// <param name="block">Its block is empty between two calls of this class.</param>
internal sealed class CommandSender(
    SessionLifecycle session, CommandWindow window, BlockSender block, ReplicaSelector replicas, ReplyTimer timer,
    Backoff backoff)
{
    /// <summary>At this time every command is due, except those that must not be resent.</summary>
    private const long LatestRetryTime = PendingCommand.NeverAgain - 1;

    public ReplicaSelector Replicas { get; private set; } = replicas;

    public int ReplicaCount => block.Replicas.Length;

    /// <summary>The earliest time at which the session has a retry, a deadline or a delayed batch to handle.</summary>
    public long Due { get; set; } = long.MaxValue;

    public void WakeAt(long time) => Due = Math.Min(Due, time);

    /// <summary>Numbers and sends as many queued commands as the window allows.</summary>
    public void SendQueued(CommandQueue queue, long now)
    {
        for (queue.MoveTo(window, block); !block.IsEmpty; queue.MoveTo(window, block))
        {
            SendNewBlock(now);
        }
    }

    /// <summary>Sends a command of the window in a block of its own.</summary>
    public void SendAlone(PendingCommand command, int target, long now)
    {
        block.Add(command);
        SendBlock(target, timer.ResendAfter, now);
    }

    /// <summary>
    /// Resends an unanswered probe and refused commands to the target, and other unanswered ones to the next replica.
    /// </summary>
    public void Retry(long now)
    {
        session.SuspendUnneededOpening(now);
        Resend(Unanswered(now).Where(command => Replicas.IsProbe(command.Request)), Replicas.Target, now);
        if (Unanswered(now).Any())
        {
            var due = now;
            if (timer.MayRotate(now))
            {
                timer.OnRotated(now);
                Replicas.RotateRetries();
                if (timer.IsSilent(now))
                {
                    // A replica that has been silent for this long will not answer its latest requests either.
                    Replicas.AbandonTarget(now);
                    due = LatestRetryTime;
                }
            }

            Resend(Unanswered(due), Replicas.RetryTarget, now);
        }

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
                SendBlock(target, timer.ResendAfter, now);
            }

            block.Add(command);
        }

        if (!block.IsEmpty)
        {
            SendBlock(target, timer.ResendAfter, now);
        }
    }

    /// <summary>Resends lost commands to the current target, at once or when the pause ends.</summary>
    public void ResendSoon(Predicate<PendingCommand> isLost, long now)
    {
        foreach (var command in window.InFlight.Where(command => command.MayBeResent && isLost(command)))
        {
            (command.IsRefusedOrLost, command.RetryAt) = (true, Math.Max(now, backoff.Until));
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
            (command.IsRefusedOrLost, command.RetryAt) = (true, backoff.Until);
        }
    }

    /// <summary>Restarts the reply timeout of commands that wait for a saturated link. Deadlines stay.</summary>
    public void PostponeRetries(List<long> sequences, long now)
    {
        foreach (var sequence in sequences)
        {
            if (window.Find(sequence) is { IsRefusedOrLost: false } command)
            {
                command.RetryAt = Math.Max(command.RetryAt, now + timer.Timeout);
            }
        }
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

    /// <summary>Sends new commands to the target, or to a local replica as a probe.</summary>
    private void SendNewBlock(long now)
    {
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

        SendBlock(Replicas.Target, timer.ResendAfter, now);
    }

    private void SendBlock(int target, long timeout, long now) =>
        WakeAt(block.Send(session.Id, window.Lowest, target, timeout, now));

    private IEnumerable<PendingCommand> Unanswered(long due) =>
        window.InFlight.Where(command => !command.IsRefusedOrLost && command.RetryAt <= due);
}
