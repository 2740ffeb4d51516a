using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// The ID of a session, and whether the replicas know it. A session for reads outside the log is always open.
/// <code>
///   Closed  --- a command is queued ----------------------> Opening
///   Opening --- a replica has opened the session ---------> Open
///   Opening --- the opening is denied or invalid ---------> Closed, with a new ID; the queued commands end
///   Open    --- a command follows a long pause -----------> Closed, with the same ID; only without a leader
///   Open    --- a replica asks for a new session ---------> Renewing
///   Opening, Open, Renewing --- the ID has expired -------> Expired
///   Renewing, Expired --- no command is in flight --------> Closed, with a new ID
/// </code>
/// </summary>
internal sealed class SessionLifecycle(ReadMode mode, IRequestSink sink, CommandQueue queue, CommandWindow window)
{
    /// <summary>Less than a cluster needs by default to evict a session after it begins to ask for a new one.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromMinutes(5);

    private State _state = mode == ReadMode.Log ? new Closed() : new Open();

    /// <summary>When a replica last accepted the ID; null if the session stays open however quiet it is.</summary>
    private (long Ticks, DateTimeOffset Wall)? _acceptedAt;

    public ulong Id { get; private set; } = sink.ChooseSession(0);

    public bool IsOpen => _state is Open or Renewing;

    /// <summary>Whether the session belongs to one replica, so that every other one reports it as expired.</summary>
    public bool IsAssigned => Id >= SessionIds.AssignedIdBit;

    public bool IsEnding => _state is Ending;

    /// <summary>
    /// The time until which new commands wait, so that the window empties for a renewal; 0 if they do not. They do not
    /// wait for an overdue command, whose key may be unavailable until its deadline.
    /// </summary>
    public long DrainsUntil(TimeSpan retryInterval) =>
        _state is Renewing && window.Find(window.Lowest) is { } oldest ? oldest.SentAt + retryInterval.Ticks : 0;

    /// <summary>
    /// Begins or resumes the opening. Returns the command to send for that, or null if there is none.
    /// </summary>
    public PendingCommand? BeginOpening()
    {
        if (_state is not Closed)
        {
            return _state is Opening { IsSuspended: true } suspended ? suspended.Command : null;
        }

        var command = PendingCommand.Opening();
        _state = new Opening(command);
        window.Add(command);
        return command;
    }

    /// <summary>
    /// Stops retrying the opening when no command waits for it, so that an idle client sends nothing.
    /// </summary>
    public void SuspendUnneededOpening(long now)
    {
        if (_state is Opening opening && opening.Command.RetryAt <= now && queue.Count == 0)
        {
            opening.Suspend();
        }
    }

    public void OnOpened(bool hasNoLeader, long now)
    {
        _state = new Open();
        _acceptedAt = hasNoLeader && !IsAssigned ? (now, sink.WallTime) : null;
    }

    public void OnAccepted(long now)
    {
        // The results of one message have the same time, so they read the wall clock once.
        if (_acceptedAt?.Ticks < now)
        {
            _acceptedAt = (now, sink.WallTime);
        }
    }

    /// <summary>
    /// Repeats the opening after a long pause, in which the replicas may have evicted the session. A write that found
    /// that out would have an unknown outcome, because without a leader, no replica knows that it had no copies.
    /// </summary>
    public void CloseIfQuiet(long now)
    {
        if (_acceptedAt is not { } accepted || !IsOpen || window.Count > 0)
        {
            return;
        }

        if (now - accepted.Ticks >= QuietTime.Ticks || sink.WallTime - accepted.Wall >= QuietTime)
        {
            _state = new Closed();
        }
    }

    public void FailOpening(Cause reason, bool isFullMessage = false)
    {
        Close(floor: 0);
        queue.EndAll(reason, isFullMessage);
    }

    /// <summary>Records that the replicas have expired the session.</summary>
    /// <param name="command">The command that the replica has refused, or null if it is no longer in flight.</param>
    /// <param name="floor">The smallest ID that the replica accepts.</param>
    public void OnExpired(PendingCommand? command, ulong floor)
    {
        // An opening session has only its opening in flight, which must leave the window before the state ends.
        if (command is null && _state is Opening)
        {
            return;
        }

        _state = new Expired(Math.Max(floor, (_state as Ending)?.Floor ?? 0));
    }

    /// <param name="floor">The smallest ID that the replica accepts for a new session.</param>
    public void OnRenewalRequested(ulong floor)
    {
        if (IsOpen)
        {
            _state = new Renewing(Math.Max(floor, (_state as Ending)?.Floor ?? 0));
        }
    }

    public void CloseIfEndingAndIdle()
    {
        if (_state is Ending ending && window.Count == 0)
        {
            Close(ending.Floor);
        }
    }

    /// <summary>Drops the session's ID and sequence numbers. The queued commands get a new session.</summary>
    private void Close(ulong floor)
    {
        window.Reset();
        _state = new Closed();
        try
        {
            Id = sink.ChooseSession(floor);
        }
        catch (InvalidOperationException fault)
        {
            queue.EndAll(new Cause(FailureKind.Unavailable, fault.Message));
        }
    }

    private abstract record State;

    /// <summary>The replicas may not know the ID, and nothing is in flight.</summary>
    private sealed record Closed : State;

    /// <summary>Only the command that opens the session is in flight. Its retry time is the state's timer.</summary>
    private sealed record Opening(PendingCommand Command) : State
    {
        /// <summary>Whether its retries have stopped until a command needs the session again.</summary>
        public bool IsSuspended => Command.RetryAt == PendingCommand.NeverAgain;

        public void Suspend() => Command.RetryAt = PendingCommand.NeverAgain;
    }

    /// <summary>Queued commands are sent.</summary>
    private sealed record Open : State;

    /// <summary>The session is replaced as soon as no command is in flight.</summary>
    /// <param name="Floor">The smallest ID that a new session may have.</param>
    private abstract record Ending(ulong Floor) : State;

    /// <summary>The replicas ask for a new session, but still serve this one.</summary>
    private sealed record Renewing(ulong Floor) : Ending(Floor);

    /// <summary>The replicas have expired the session. No new commands are sent until those in flight end.</summary>
    private sealed record Expired(ulong Floor) : Ending(Floor);
}
