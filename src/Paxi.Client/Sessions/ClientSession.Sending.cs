using Paxi.Actors.Commands;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Clients;

/// <content>
/// Decides which replica to contact and when: batching, leader hints, backoff, retries and deadlines.
/// </content>
internal sealed partial class ClientSession
{
    /// <summary>
    /// With this few commands in flight, each is sent at once. Batching would cost more latency than it saves work.
    /// </summary>
    private const int FewCommands = 8;

    /// <summary>This many commands are sent at once, regardless of how many are in flight.</summary>
    private const int EnoughCommands = 256;

    /// <summary>
    /// The longest time that a command waits to be batched. The reply that would release it may be lost.
    /// </summary>
    private static readonly long LongestHold = TimeSpan.FromMilliseconds(10).Ticks;

    /// <summary>The upper bound of the reply timeout, in retry intervals.</summary>
    private const int MaxTimeoutIntervals = 2;

    private const long NotHeld = long.MaxValue;
    private const long NeverAgain = long.MaxValue;

    private static readonly long FirstBackOff = TimeSpan.FromMilliseconds(10).Ticks;

    /// <summary>Indexes into the list of replicas: the target of new commands, and the target of retries.</summary>
    private int _target;
    private int _retryTarget;

    private long _request;
    private long _heardAt = long.MinValue;
    private long _rotatedAt = long.MinValue;
    private long _interval;
    private long _pausedUntil = long.MinValue;
    private long _backOff = FirstBackOff;
    private long _heldSince = NotHeld;

    /// <summary>Whether the last queued command waits for the one that follows it.</summary>
    private bool _expectsNext;

    /// <summary>How many commands were recently queued or in flight.</summary>
    private int _usual;

    /// <summary>
    /// Handles a refusal. It may apply to only part of the request, because different replicas may lead different
    /// objects or groups. It proves nothing about attempts in other requests.
    /// </summary>
    public void Take(ClientRefusal refusal, long now)
    {
        var refused = new List<PendingCommand>();
        ForEachOutstanding(command =>
        {
            if (command.Request == refusal.Request && !command.WasRefused)
            {
                refused.Add(command);
            }
        });
        if (refused.Count == 0)
        {
            return;
        }

        Heard(now);
        if (refusal.Reason == RefusalReason.Unsupported)
        {
            EndUnsupported(refused);
            Flush(now);
            return;
        }

        if (refusal.Request == _probe)
        {
            // This says nothing about the replica that the session uses.
            ResendSoon(command => command.Request == refusal.Request, now);
            return;
        }

        if (refusal.Reason == RefusalReason.NoLeader
            && refused.TrueForAll(command => command.IsHeld && command.Copies >= _settings.Replicas.Length))
        {
            // No address is left to try. The watch falls back to a linearizable read, which any replica forwards.
            foreach (var command in refused)
            {
                _window.Remove(command);
                End(command, Replies.Failed(Replies.NotHeld));
            }

            Flush(now);
            return;
        }

        // Held reads are refused one by one, and only the first of them is a reason to ask another replica.
        if (refused[0].Lane != ClientLane.Held || refused[0].Target == _target)
        {
            Pause(refusal, now);
        }
        else
        {
            WakeAt(now);
        }

        foreach (var command in refused)
        {
            (command.WasRefused, command.RetryAt) = (true, _pausedUntil);
        }
    }

    /// <summary>
    /// The commands in flight may be lost, but the replica is alive, so they are all resent to it at once.
    /// </summary>
    public void TakeInterrupted(long now)
    {
        Heard(now);
        ResendSoon(static _ => true, now);
    }

    /// <summary>
    /// The connection to a replica has closed or could not be opened, so no reply will come from it. The session moves
    /// to the next replica without waiting for the reply timeout. Akka.Remote pauses before it connects to that replica
    /// again, which limits the attempts while all replicas are down.
    /// </summary>
    /// <param name="replica">Its index in the list of replicas.</param>
    /// <param name="now">The current time in ticks.</param>
    public void TakeDisconnected(int replica, long now)
    {
        if (_target == replica)
        {
            SetTarget(After(replica), now);
            _retryTarget = _target;
        }

        ResendSoon(command => command.Target == replica, now);
    }

    /// <summary>
    /// Ends commands that are past their deadline, resends unanswered ones, and resumes after a backoff.
    /// </summary>
    public void Sweep(long now)
    {
        ExpireWaiting(now);
        EndParked(now, "timed out");
        ForEachOutstanding(command =>
        {
            if (command.Deadline <= now)
            {
                if (command.Copies == 1 && _heardAt < now - (2 * ReplyTimeout)
                    && command.SentAt + _answers.Late >= command.Deadline)
                {
                    // If commands time out before their replies count as late, the client never tries another replica.
                    _answers.Forget();
                }

                GiveUp(command, "timed out");
            }
            else if (command.Command is Store.ReadChanges && command.Copies > 2 * _settings.Replicas.Length
                && _sink.IsClusterReplaced)
            {
                // The remaining addresses may still lead to its own cluster, so they were all asked first.
                GiveUp(command, "the watch ended");
            }
        });
        if (now >= _pausedUntil)
        {
            Retry(now);
            Flush(now);
        }

        Due = NextDue(now);
    }

    /// <summary>How long to wait for a replica before trying the next one, in ticks.</summary>
    private long ReplyTimeout => Math.Max(_settings.RetryInterval.Ticks, _answers.Late);

    private void WakeAt(long time) => Due = Math.Min(Due, time);

    private void Heard(long now) => _heardAt = now;

    /// <summary>Restarts the reply timeout of commands that wait for a saturated link. Deadlines stay.</summary>
    private void PostponeRetries(List<long> sequences, long now)
    {
        foreach (var sequence in sequences)
        {
            if (_window.Find(sequence) is { WasRefused: false } command)
            {
                command.RetryAt = Math.Max(command.RetryAt, now + ReplyTimeout);
            }
        }
    }

    /// <summary>Resends lost commands to the current target, at once or when the backoff ends.</summary>
    private void ResendSoon(Predicate<PendingCommand> isLost, long now)
    {
        var again = Math.Max(now, _pausedUntil);
        ForEachOutstanding(command =>
        {
            if (command.RetryAt != NeverAgain && isLost(command))
            {
                (command.WasRefused, command.RetryAt) = (true, again);
            }
        });
        if (again == now)
        {
            Retry(now);
        }
    }

    private void Follow(ReplicaId leader)
    {
        var index = _settings.Replicas.IndexOf(leader);
        if (index >= 0 && IsLocal(index) && IsLocal(_target))
        {
            _target = index;
        }
    }

    /// <summary>Backs off, once for all refusals of requests that were sent before the pause.</summary>
    private void Pause(ClientRefusal refusal, long now)
    {
        if (now < _pausedUntil)
        {
            return;
        }

        _pausedUntil = now + (_backOff / 2) + _random.NextInt64(_backOff / 2);
        _backOff = Math.Min(_backOff * 2, Math.Max(_settings.RetryInterval.Ticks, FirstBackOff));
        WakeAt(_pausedUntil);
        var before = _target;
        if (refusal.Leader is { } leader)
        {
            Follow(leader);
        }

        if (refusal.Reason == RefusalReason.NoLeader && _target == before)
        {
            SetTarget(After(_target), now);
        }
    }

    private void EndUnsupported(List<PendingCommand> refused)
    {
        foreach (var command in refused)
        {
            _window.Remove(command);
            var error = Mode == ReadMode.Log
                ? "refused: no replica accepts this kind of request"
                : $"refused: this protocol has no {Mode.ToString().ToLowerInvariant()} reads; "
                    + "use the read mode log or any";
            if (command.IsOpening)
            {
                Renew(0);
                EndWaiting(error);
            }
            else if (command.IsRead || command.Copies == 1)
            {
                End(command, Replies.Failed(error));
            }
            else
            {
                End(command, Replies.Unknown($"{error}; an earlier attempt may have taken effect"));
            }
        }
    }

    /// <summary>
    /// Whether the queued commands should wait to be batched with more. A message costs both sides as much as dozens of
    /// commands, so under load about two messages are in flight, each with half of the commands, and the reply to one
    /// releases the next. If nothing is in flight, only the first command of a pair is held back.
    /// </summary>
    private bool Holds(long now)
    {
        _usual = Math.Max(_usual, Waiting + Outstanding);
        if (!_expectsNext && (Outstanding == 0 || _waiting.Peek().Lane == ClientLane.Held
            || Waiting >= Math.Min(EnoughCommands, (_usual - FewCommands) / 2)))
        {
            return false;
        }

        if (_heldSince == NotHeld)
        {
            _heldSince = now;
        }

        WakeAt(_heldSince + LongestHold);
        return now - _heldSince < LongestHold;
    }

    /// <summary>
    /// Decays the estimate of the load, so that callers that have gone stop counting after a few dozen replies.
    /// </summary>
    private void Forget() => _usual -= Math.Max(1, _usual / 32);

    private void SendWaiting(long now)
    {
        while (TakeBlock())
        {
            // A stale replica refuses held reads but answers the scans of a watch, so those are no probes.
            var mayProbe = _block[0].Lane != ClientLane.Held || _block.Exists(static command => command.IsHeld);
            SendBlock((mayProbe ? NextProbeTarget(now) : null) ?? _target, now);
        }
    }

    /// <summary>Fills the next block from the queue. Returns false if nothing can be sent.</summary>
    private bool TakeBlock()
    {
        var bytes = 0L;
        while (_waiting.TryPeek(out var command))
        {
            if (command.IsOver)
            {
                _waiting.Dequeue();
                _dead--;
                continue;
            }

            if (_window.IsFull || IsEnough(bytes, command))
            {
                break;
            }

            _waiting.Dequeue();
            _window.Add(command);
            _block.Add(command);
            bytes += command.Body.Length;
        }

        return _block.Count > 0;
    }

    private bool IsEnough(long bytes, PendingCommand next) =>
        _block.Count == BatchReader.MaxCommandsPerBlock
        || (_block.Count > 0 && bytes + next.Body.Length > MaxBlockBytes);

    /// <summary>
    /// Sends the commands of <see cref="_block"/>, which ascend by their sequence numbers, and empties it.
    /// </summary>
    private void SendBlock(int target, long now)
    {
        _request++;
        var lowest = _window.Lowest;
        var retryAt = now + (_request == _probe ? _interval : Math.Max(_interval, _answers.Late));
        retryAt += _block.Exists(static command => command.IsHeld) ? Store.WatchHold.Longest.Ticks : 0;
        List<CommandTrace>? traces = null;
        foreach (var command in _block)
        {
            if (command.Span is { } span && traces?.Count is not CommandTraces.MaxCommands)
            {
                (traces ??= []).Add(new CommandTrace(command.Sequence, span.TraceId, span.SpanId));
            }

            if (command.Copies++ == 0)
            {
                (command.FirstLowest, command.WasSentUnlike, command.SentAt) = (lowest, false, now);
            }

            command.WasSentUnlike |= command.FirstLowest != lowest;
            (command.Request, command.RetryAt, command.WasRefused) = (_request, retryAt, false);
            command.Target = target;
            _bodies.Add((command.Sequence, command.Body));
        }

        WakeAt(retryAt);
        var block = BatchWriter.Block(Id, lowest, _bodies);
        _block.Clear();
        _bodies.Clear();
        var traced = traces is null ? null : new CommandTraces(Id, traces);
        _sink.Send(_settings.Replicas[target], new ClientRequests(Id, _request, Mode, block) { Traces = traced });
    }

    /// <summary>Sends continued commands to the current target, which is the replica that answered.</summary>
    private void SendOn(List<PendingCommand> continued, long now)
    {
        var bytes = 0L;
        foreach (var command in continued.OrderBy(static command => command.Sequence))
        {
            if (IsEnough(bytes, command))
            {
                SendBlock(_target, now);
                bytes = 0;
            }

            _block.Add(command);
            bytes += command.Body.Length;
        }

        SendBlock(_target, now);
    }

    /// <summary>
    /// Resends refused commands to the replica that the refusal named, and unanswered ones to the next replica.
    /// </summary>
    private void Retry(long now)
    {
        if (_opening is { } opening && opening.RetryAt <= now && Waiting == 0)
        {
            // Nobody needs the session now. The next command opens it.
            opening.RetryAt = NeverAgain;
        }

        var silent = false;
        ForEachOutstanding(
            command => silent |= command.RetryAt <= now && !command.WasRefused && command.Request != _probe);
        if (_probe != NoRequest)
        {
            Resend(now, refused: false, _target, now, onlyProbe: true);
        }

        if (silent)
        {
            // A replica that has been silent for this long will not answer its latest requests either.
            Resend(Rotate(now) ? NeverAgain - 1 : now, refused: false, _retryTarget, now);
        }

        Resend(now, refused: true, _target, now);
    }

    /// <summary>
    /// Moves retries to the next replica, at most once per reply timeout. Returns true if the current target has been
    /// silent for that long and was replaced too.
    /// </summary>
    private bool Rotate(long now)
    {
        if (_rotatedAt + ReplyTimeout > now)
        {
            return false;
        }

        _rotatedAt = now;
        _retryTarget = After(_retryTarget);
        if (_retryTarget == _target)
        {
            _retryTarget = After(_target);
        }

        _interval = Jittered(_settings.RetryInterval.Ticks);
        if (_heardAt > now - ReplyTimeout)
        {
            return false;
        }

        SetTarget(_retryTarget, now);
        return true;
    }

    /// <param name="due">Only commands whose retry time is at or before this are resent.</param>
    /// <param name="refused">True to resend refused commands, and false to resend unanswered ones.</param>
    /// <param name="target">The index of the replica to send to.</param>
    /// <param name="now">The current time in ticks.</param>
    /// <param name="onlyProbe">Whether to resend only the commands of the probe.</param>
    private void Resend(long due, bool refused, int target, long now, bool onlyProbe = false)
    {
        var bytes = 0L;
        for (var sequence = _window.Lowest; sequence < _window.Next; sequence++)
        {
            if (_window.Find(sequence) is not { } command || command.RetryAt > due || command.WasRefused != refused
                || (onlyProbe && command.Request != _probe))
            {
                continue;
            }

            if (IsEnough(bytes, command))
            {
                SendBlock(target, now);
                bytes = 0;
            }

            _block.Add(command);
            bytes += command.Body.Length;
        }

        if (_block.Count > 0)
        {
            SendBlock(target, now);
        }
    }

    private void ExpireWaiting(long now)
    {
        for (var left = _waiting.Count; left > 0; left--)
        {
            var command = _waiting.Dequeue();
            if (command.IsOver)
            {
                _dead--;
            }
            else if (command.Deadline <= now)
            {
                End(command, Ending(command, "timed out"));
            }
            else
            {
                _waiting.Enqueue(command);
            }
        }
    }

    private long NextDue(long now)
    {
        var due = long.MaxValue;
        foreach (var command in _parked.Count == 0 ? _waiting : _waiting.Concat(_parked))
        {
            due = Math.Min(due, command.Deadline);
        }

        ForEachOutstanding(
            command => due = Math.Min(due, Math.Min(command.Deadline, Math.Max(command.RetryAt, _pausedUntil))));
        if (_heldSince != NotHeld)
        {
            due = Math.Min(due, _heldSince + LongestHold);
        }

        return now < _pausedUntil && Waiting > 0 ? Math.Min(due, _pausedUntil) : due;
    }

    /// <summary>Adds up to 25 % of jitter, so that clients that were cut off together do not retry together.</summary>
    private long Jittered(long time) => time + _random.NextInt64((time / 4) + 1);
}
