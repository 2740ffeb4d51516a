using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.StoreGates;
using Paxi.Client.Sessions;
using Paxi.Core.Requests;

namespace Paxi.Actors.Clients;

/// <summary>
/// The commands of a client that have one read mode, with their sequence numbers. Commands that go through the log need
/// a real session: it is opened first, and the replicas track it so that a retried command takes effect once. Reads
/// outside the log need no tracking. Each read mode has its own session that is always <see cref="Open"/>, so that
/// those reads neither wait for the log nor hold up its sequence numbers.
/// <code>
///   Closed  --- a command is queued ----------------------> Opening
///   Opening --- a replica has opened the session ---------> Open
///   Opening --- the opening is denied or invalid ---------> Closed, with a new ID; the queued commands end
///   Opening, Open --- the replicas have expired the ID ---> Expired
///   Expired --- no command is in flight any more ---------> Closed, with a new ID
/// </code>
/// A command waits in the <see cref="CommandQueue"/>, gets its number in the <see cref="CommandWindow"/>, and is resent
/// with that number until it is answered or given up. Times are ticks of the monotonic clock.
/// </summary>
internal sealed class ClientSession
{
    /// <summary>The retry time of a command that is in flight and is not to be sent again.</summary>
    private const long NeverAgain = long.MaxValue;

    private readonly IRequestSink _sink;
    private readonly CommandLedger _ledger;
    private readonly CommandQueue _queue;
    private readonly CommandWindow _window;
    private readonly StoreRetries _storeRetries;
    private readonly BatchingDelay _batching = new();
    private readonly ReplyTimer _timer;
    private readonly Backoff _backoff;

    /// <summary>Its block is empty between two calls of this session.</summary>
    private readonly BlockSender _block;

    private ClientSettings _settings;
    private ReplicaSelector _replicas;
    private State _state;

    /// <param name="mode">The read mode of its commands.</param>
    /// <param name="settings">The limits and timeouts.</param>
    /// <param name="sink">Sends the requests.</param>
    /// <param name="home">The client's local replicas.</param>
    /// <param name="random">The source of jitter.</param>
    /// <param name="first">The index of the replica to ask first.</param>
    public ClientSession(
        ReadMode mode, ClientSettings settings, IRequestSink sink, HomeZone home, Random random, int first)
    {
        (Mode, _settings, _sink) = (mode, settings, sink);
        _ledger = new CommandLedger(sink);
        _queue = new CommandQueue(_ledger);
        _window = new CommandWindow(settings.MaxOutstanding);
        _storeRetries = new StoreRetries(settings, sink, _ledger, _queue);
        _replicas = new ReplicaSelector(mode, settings, home, first);
        _timer = new ReplyTimer(settings.RetryInterval, random);
        _backoff = new Backoff(settings.RetryInterval, random);
        _block = new BlockSender(mode, settings, sink);
        _state = mode == ReadMode.Log ? new Closed() : new Open();
        Id = sink.ChooseSession(0);
    }

    public ReadMode Mode { get; }

    /// <summary>Whether this is a session of <see cref="ClientLane.Deferred"/>.</summary>
    public bool IsDeferred { get; init; }

    public ulong Id { get; private set; }

    public bool IsOpen => _state is Open;

    /// <summary>Commands that have no sequence number yet.</summary>
    public int Waiting => _queue.Count;

    /// <summary>Commands that wait for revisions to be enabled.</summary>
    public int Parked => _storeRetries.Parked;

    /// <summary>Commands that were sent and are not answered.</summary>
    public int Outstanding => _window.Count;

    /// <summary>Commands that are queued, or whose reply is expected soon.</summary>
    public int Load => Waiting + _window.Active;

    /// <summary>The total size of the session's commands, in bytes.</summary>
    public long Bytes => _ledger.Bytes;

    /// <summary>Whether one more command would wait for the window, or follow at least a full block.</summary>
    public bool HasBacklog => Waiting >= _window.Room || Bytes >= BlockSender.MaxBytes;

    /// <summary>Whether a new command would not have to wait for earlier ones.</summary>
    public bool HasRoom => _state is not Expired && !_window.IsFull && Waiting == 0;

    /// <summary>The replica that new commands are sent to.</summary>
    public ReplicaId Target => _settings.Replicas[_replicas.Target];

    /// <summary>When <see cref="Sweep"/> has something to do at the earliest.</summary>
    public long Due { get; private set; } = long.MaxValue;

    /// <summary>Queues a command. <see cref="Flush"/> sends it.</summary>
    public void Add(PendingCommand command)
    {
        command.Session = this;
        _ledger.Add(command);
        _queue.Enqueue(command);
        _batching.OnQueued(command);
        WakeAt(command.Deadline);
    }

    /// <summary>
    /// Sends the queued commands in as few blocks as possible, as far as the window allows, unless they should wait to
    /// be batched. It opens the session first.
    /// </summary>
    public void Flush(long now)
    {
        if (_state is Expired expired && Outstanding == 0)
        {
            Close(expired.Floor);
        }

        switch (Waiting == 0 || _backoff.IsPaused(now) ? null : _state)
        {
            case Closed:
                var opening = new Opening(PendingCommand.Opening());
                _state = opening;
                _window.Add(opening.Command);
                SendOpening(opening, now);
                break;
            case Opening { IsSuspended: true } suspended:
                SendOpening(suspended, now);
                break;
            case Open:
                SendOrDelay(now);
                return;
        }

        _batching.Stop();
    }

    /// <summary>
    /// Whether queued commands wait only for a few overdue ones, such as those for keys without a quorum. With a total
    /// order, a command cannot stay undecided for long while later ones are answered.
    /// </summary>
    public bool IsBlocked(long now) => Waiting > 0 && IsOpen && _replicas.HasNoLeader
        && _window.Blocker is { } oldest && now - oldest.SentAt >= _settings.RetryInterval.Ticks;

    /// <summary>
    /// Moves the queued commands to another session. They have no sequence number, so no attempt of a write among them
    /// can take effect. The commands in flight stay here with their numbers and deadlines.
    /// </summary>
    public void HandOver(ClientSession next, long now)
    {
        next._replicas.ContinueFrom(_replicas, now);
        next._timer.OnHeard(now);
        _queue.TakeAll().ForEach(next.Add);
        _batching.Stop();
        next.Flush(now);
    }

    /// <summary>Completes the command of each result. Late and duplicate results are ignored.</summary>
    /// <exception cref="Wire.WireFormatException">
    /// The message is malformed. The results before the error have been applied.
    /// </exception>
    public void OnReplies(ClientReplies replies, long now)
    {
        _timer.OnHeard(now);
        if (ProgressNotice.IsOne(replies))
        {
            PostponeRetries(ProgressNotice.Sequences(replies), now);
            return;
        }

        _batching.OnReplies();
        _backoff.Reset();
        _ledger.TimeoutKind = FailureKind.TimedOut;
        if (Mode is ReadMode.Log or ReadMode.Leader)
        {
            _replicas.OnAnswer(replies);
            _replicas.Follow(replies.Leader);
        }

        var read = default(ResultsRead);
        try
        {
            for (var result = new ResultReader(replies); result.Next();)
            {
                OnResult(in result, replies, ref read, now);
            }
        }
        finally
        {
            // The expired commands have left the window, so nothing else would end them after a malformed result.
            AfterResults(read, now);
        }
    }

    /// <summary>
    /// Handles a refusal. It may apply to only part of the request, because different replicas may lead different
    /// objects or groups. It proves nothing about attempts in other requests.
    /// </summary>
    public void OnRefusal(ClientRefusal refusal, long now)
    {
        // A gateway holds a request while it waits for a leader, so its refusal often comes after the next attempt.
        _ledger.TimeoutKind = refusal switch
        {
            { Reason: RefusalReason.Overloaded } => FailureKind.Overloaded,
            { Reason: RefusalReason.NoLeader, Leader: null } when Mode != ReadMode.Any => FailureKind.NoQuorum,
            _ => _ledger.TimeoutKind,
        };
        var refused = _window.InFlight.Where(one => one.Request == refusal.Request && !one.WasRefused).ToList();
        if (refused.Count == 0)
        {
            return;
        }

        _timer.OnHeard(now);
        if (refusal.Reason == RefusalReason.Unsupported)
        {
            refused.ForEach(EndUnsupported);
            Flush(now);
        }
        else if (_replicas.IsProbe(refusal.Request))
        {
            // This says nothing about the replica that the session uses.
            ResendSoon(command => command.Request == refusal.Request, now);
        }
        else if (refusal.Reason == RefusalReason.NoLeader && refused[0].IsPinned
            && refused is not [{ WasSentAlone: true }])
        {
            // A replica refuses a whole block if it cannot serve the keys of one read.
            foreach (var command in refused)
            {
                command.WasSentAlone = true;
                _block.Add(command);
                SendBlock(command.Target, _timer.ResendAfter, now);
            }
        }
        else if (refusal.Reason == RefusalReason.NoLeader && refused.TrueForAll(
            command => command.IsHeld && (command.IsPinned || command.Copies >= _settings.Replicas.Length)))
        {
            // No address is left to try. The watch falls back to an unpinned read, or to a linearizable one, which any
            // replica forwards.
            foreach (var command in refused)
            {
                _window.Remove(command);
                _ledger.End(command, Replies.Failed(Replies.NotHeld, FailureKind.Unavailable));
            }

            Flush(now);
        }
        else
        {
            BackOff(refusal, refused, now);
        }
    }

    /// <summary>
    /// Records why commands are not answered, and gives up the sequence numbers of those that can move to another
    /// session. A write can move only if its single attempt was refused. Any other write keeps its number, because it
    /// could otherwise take effect twice.
    /// </summary>
    /// <returns>The commands that have left this session.</returns>
    public List<PendingCommand> OnQuorumNotice(QuorumNotice notice, long now)
    {
        _replicas.OnQuorumNotice();
        var obstacle = new Cause(FailureKind.NoQuorum, notice.Reason);
        var moved = new List<PendingCommand>();
        foreach (var sequence in notice.Sequences)
        {
            if (_window.Find(sequence) is not { IsOpening: false, RetryAt: not NeverAgain } command)
            {
                continue;
            }

            command.Obstacle = obstacle;
            _window.MarkStalled(command);
            if (notice.IsRefused && !IsDeferred && (command.IsRead || command is { Copies: 1, IsContinued: false }))
            {
                MoveOut(command, now);
                moved.Add(command);
            }
        }

        return moved;
    }

    /// <summary>The commands in flight may be lost, but the replica is alive, so it gets them again at once.</summary>
    public void OnInterrupted(long now)
    {
        _timer.OnHeard(now);
        ResendSoon(static _ => true, now);
    }

    /// <summary>
    /// The connection to a replica has closed or could not be opened, so no reply will come from it. The session moves
    /// to the next replica without waiting for the reply timeout. Akka.Remote pauses before it connects to that replica
    /// again, which limits the attempts while all replicas are down.
    /// </summary>
    /// <param name="replica">Its index in the list of replicas.</param>
    /// <param name="now">The current time.</param>
    public void OnDisconnected(int replica, long now)
    {
        _replicas.OnDisconnected(replica, now);
        ResendSoon(command => command.Target == replica, now);
    }

    /// <summary>Continues with another list of replicas, and resends what was sent to one that is not in it.</summary>
    /// <param name="settings">The settings with the new list.</param>
    /// <param name="home">The local replicas in it.</param>
    /// <param name="positions">For each replica of the previous list, its new index, or -1.</param>
    /// <param name="now">The current time.</param>
    public void OnReplicasChanged(ClientSettings settings, HomeZone home, int[] positions, long now)
    {
        (_settings, _block.Replicas) = (settings, settings.Replicas);
        _replicas = _replicas.For(settings, home, Math.Max(0, positions[_replicas.Target]));
        var lost = _window.InFlight.Where(command => positions[command.Target] < 0).ToHashSet();
        foreach (var command in _window.InFlight)
        {
            command.Target = lost.Contains(command) ? _replicas.Target : positions[command.Target];
        }

        ResendSoon(lost.Contains, now);
    }

    /// <summary>Handles the reply to enabling revisions. Parked commands are retried, or fail with it.</summary>
    public void OnRevisionsReply(Reply begun, long now)
    {
        _storeRetries.OnRevisionsReply(begun);
        Flush(now);
    }

    /// <summary>Ends commands past their deadline, resends unanswered ones, and resumes after a pause.</summary>
    public void Sweep(long now)
    {
        _queue.Expire(now);
        _storeRetries.Expire(now, Cause.TimedOut);
        foreach (var command in _window.InFlight)
        {
            if (command.Deadline <= now)
            {
                _timer.OnTimedOut(command, now);
                if (_timer.IsSilent(now) && !_replicas.IsProbe(command.Request))
                {
                    _replicas.OnUnanswered(now);
                }

                GiveUp(command, Cause.TimedOut);
            }
            else if (command.Command is Store.ReadChanges && command.Copies > 2 * _settings.Replicas.Length
                && _sink.IsClusterReplaced)
            {
                // The remaining addresses may still lead to its own cluster, so they were all asked first.
                GiveUp(command, new Cause(FailureKind.ClusterReplaced, "the watch ended"));
            }
        }

        if (!_backoff.IsPaused(now))
        {
            Retry(now);
            Flush(now);
        }

        Due = NextDue(now);
    }

    /// <summary>Cancels a command. It fails if it was never sent, and otherwise has an unknown outcome.</summary>
    public void Cancel(PendingCommand command)
    {
        if (command.IsOver)
        {
            return;
        }

        if (command.Sequence > 0)
        {
            GiveUp(command, Cause.Cancelled);
            if (_state is Expired && Outstanding == 0)
            {
                WakeAt(0);
            }
        }
        else if (command.IsParked)
        {
            _ledger.Abandon(command, Cause.Cancelled);
        }
        else
        {
            _queue.Cancel(command);
        }
    }

    /// <summary>Ends all commands. The session is not used afterwards.</summary>
    public void Stop(Cause reason)
    {
        foreach (var command in _window.InFlight.Where(static command => !command.IsOpening))
        {
            GiveUp(command, reason);
        }

        _queue.EndAll(reason);
        _storeRetries.Expire(long.MaxValue, reason);
    }

    private void MoveOut(PendingCommand command, long now)
    {
        if (command.Copies == 1)
        {
            // The replica serves other keys, so the session stays with it or returns to it.
            _replicas.OnResult(command.Request, CommandStatus.Done);
            _replicas.OnServed(command.Target, command.SentAt);
            _timer.OnHeard(now);
        }

        _window.Remove(command);
        _ledger.Remove(command);
        (command.Sequence, command.Request, command.Copies) = (0, 0, 0);
    }

    private void SendOpening(Opening opening, long now)
    {
        _block.Add(opening.Command);
        SendBlock(_replicas.Target, _timer.ResendAfter, now);
    }

    private void SendOrDelay(long now)
    {
        _batching.RecordLoad(Load);
        if (_batching.ExpectsMore(_queue, _window.Active))
        {
            _batching.Start(now);
            WakeAt(_batching.Until);
            if (now < _batching.Until)
            {
                return;
            }
        }

        _batching.Stop();
        for (_queue.MoveTo(_window, _block); !_block.IsEmpty; _queue.MoveTo(_window, _block))
        {
            SendNewBlock(now);
        }
    }

    /// <summary>Sends new commands to the target, or to a local replica as a probe.</summary>
    private void SendNewBlock(long now)
    {
        if (_replicas.IsAway && _block.CanProbe)
        {
            _replicas.PingHome(now);
            if (_replicas.FindProbeTarget(now) is { } local)
            {
                _replicas.StartProbe(local, _block.NextRequest, now);
                SendBlock(local, _timer.ProbeTimeout, now);
                return;
            }
        }

        SendBlock(_replicas.Target, _timer.ResendAfter, now);
    }

    private void SendBlock(int target, long timeout, long now) =>
        WakeAt(_block.Send(Id, _window.Lowest, target, timeout, now));

    private void OnResult(in ResultReader result, ClientReplies from, ref ResultsRead read, long now)
    {
        var command = _window.Find(result.Sequence);
        if (result.Status == CommandStatus.SessionExpired && Mode == ReadMode.Log)
        {
            OnExpired(command, result.Floor, ref read);
            return;
        }

        if (result.Status == CommandStatus.NotRepeated && read.Expired?[^1] is { Copies: 1 } only
            && only.Sequence == result.Sequence)
        {
            only.Copies = 0;
            return;
        }

        if (command is null)
        {
            return;
        }

        read.LongestWait = command.IsHeld ? read.LongestWait : Math.Max(read.LongestWait, now - command.SentAt);
        if (Denials.IsOne(from, result.Status))
        {
            OnDenied(command, $"denied: {Encoding.UTF8.GetString(result.Body.Span)}");
        }
        else if (result.Status != CommandStatus.Continue)
        {
            Finish(command, result.Status, result.Body, from, now);
        }
        else if (!command.IsContinued && !command.IsOpening)
        {
            // A retry may have reached another replica that chose differently. The first answer wins.
            _replicas.OnResult(command.Request, result.Status);
            _ledger.Continue(command, result.Body);
            (read.Continued ??= []).Add(command);
        }
    }

    private void AfterResults(ResultsRead read, long now)
    {
        _replicas.OnReplies(isIdle: Outstanding == 0);
        if (read.LongestWait > 0)
        {
            _timer.OnAnswered(read.LongestWait);
        }

        if (read.Expired is { } expired)
        {
            QueueForNewSession(expired);
        }

        if (read.Continued is { } continued)
        {
            // The target is now the replica that answered. A later result of the same message may have ended some.
            continued.RemoveAll(command => _window.Find(command.Sequence) != command);
            Resend(continued.OrderBy(static command => command.Sequence), _replicas.Target, now);
        }

        Flush(now);
    }

    private void Finish(
        PendingCommand command, CommandStatus status, ReadOnlyMemory<byte> body, ClientReplies from, long now)
    {
        _window.Remove(command);
        _replicas.OnResult(command.Request, status);
        if (status == CommandStatus.Done && command.Copies == 1)
        {
            _replicas.OnServed(command.Target, command.SentAt);
        }

        if (StoreRequest.IsNeededBy(command.Command))
        {
            _storeRetries.OnResult(command, status, body, from, now);
        }
        else if (!command.IsOpening)
        {
            _ledger.End(command, Replies.Of(command, status, body, from));
        }
        else if (status == CommandStatus.Done)
        {
            _state = new Open();
            _replicas.OnOpened(from);
        }
        else
        {
            FailOpening(new Cause(FailureKind.Unavailable, $"no session was opened: status {(byte)status}"));
        }
    }

    /// <summary>
    /// Handles an attempt that lacked a permission. Each replica has its own access rules, so a write has failed only
    /// when all its attempts were denied. No further attempt is made.
    /// </summary>
    private void OnDenied(PendingCommand command, string error)
    {
        // The attempts of a continued command are counted from zero again, and this may be an earlier one.
        if (!command.IsOpening && !command.IsRead && (command.IsContinued || --command.Copies > 0))
        {
            command.Obstacle = new Cause(FailureKind.PermissionDenied, $"one attempt was {error}");
            command.RetryAt = NeverAgain;
            return;
        }

        _window.Remove(command);
        if (command.IsOpening)
        {
            FailOpening(new Cause(FailureKind.PermissionDenied, error), isFullMessage: true);
        }
        else
        {
            _ledger.End(command, Replies.Failed(error, FailureKind.PermissionDenied));
        }
    }

    private void EndUnsupported(PendingCommand command)
    {
        _window.Remove(command);
        var error = Mode == ReadMode.Log
            ? "refused: no replica accepts this kind of request"
            : $"refused: this protocol has no {Mode.ToString().ToLowerInvariant()} reads; use the read mode log or any";
        if (command.IsOpening)
        {
            FailOpening(new Cause(FailureKind.Unsupported, error));
        }
        else
        {
            _ledger.End(command, command.IsRead || command.Copies == 1
                ? Replies.Failed(error, FailureKind.Unsupported)
                : Replies.Unknown($"{error}; an earlier attempt may have taken effect", FailureKind.Unsupported));
        }
    }

    private void FailOpening(Cause reason, bool isFullMessage = false)
    {
        Close(floor: 0);
        _queue.EndAll(reason, isFullMessage);
    }

    /// <param name="command">The command that the replica has refused, or null if it is no longer in flight.</param>
    /// <param name="floor">The smallest ID that the replica accepts.</param>
    /// <param name="read">Collects the command.</param>
    private void OnExpired(PendingCommand? command, ulong floor, ref ResultsRead read)
    {
        // An opening session has sent nothing but its opening, which must leave the window before the state ends.
        if (command is null && _state is Opening)
        {
            return;
        }

        _state = new Expired(Math.Max(floor, (_state as Expired)?.Floor ?? 0));
        if (command is not null)
        {
            _window.Remove(command);
            (read.Expired ??= []).Add(command);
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
            if (command.Copies == 0 || command.IsRead)
            {
                (command.Sequence, command.Request) = (0, 0);
                retried.Add(command);
            }
            else
            {
                _ledger.End(command, Replies.Unknown(
                    "the session expired; an earlier attempt may have taken effect", FailureKind.ResultLost));
            }
        }

        _queue.Prepend(retried);
    }

    /// <summary>Drops the session's ID and sequence numbers. The queued commands get a new session.</summary>
    private void Close(ulong floor)
    {
        _window.Reset();
        _state = new Closed();
        try
        {
            Id = _sink.ChooseSession(floor);
        }
        catch (InvalidOperationException fault)
        {
            _queue.EndAll(new Cause(FailureKind.Unavailable, fault.Message));
        }
    }

    /// <summary>Pauses once for all refusals of requests that were sent before the pause, and then resends.</summary>
    private void BackOff(ClientRefusal refusal, List<PendingCommand> refused, long now)
    {
        // Held reads are refused one by one, and only the first of them is a reason to ask another replica.
        if (refused[0].Lane == ClientLane.Held && refused[0].Target != _replicas.Target)
        {
            WakeAt(now);
        }
        else if (!_backoff.IsPaused(now))
        {
            _backoff.Pause(now);
            WakeAt(_backoff.Until);
            _replicas.OnRefusal(refusal, now);
        }

        foreach (var command in refused)
        {
            (command.WasRefused, command.RetryAt) = (true, _backoff.Until);
        }
    }

    /// <summary>Restarts the reply timeout of commands that wait for a saturated link. Deadlines stay.</summary>
    private void PostponeRetries(List<long> sequences, long now)
    {
        foreach (var sequence in sequences)
        {
            if (_window.Find(sequence) is { WasRefused: false } command)
            {
                command.RetryAt = Math.Max(command.RetryAt, now + _timer.Timeout);
            }
        }
    }

    /// <summary>Resends lost commands to the current target, at once or when the pause ends.</summary>
    private void ResendSoon(Predicate<PendingCommand> isLost, long now)
    {
        foreach (var command in _window.InFlight.Where(command => command.RetryAt != NeverAgain && isLost(command)))
        {
            (command.WasRefused, command.RetryAt) = (true, Math.Max(now, _backoff.Until));
        }

        if (!_backoff.IsPaused(now))
        {
            Retry(now);
        }
    }

    /// <summary>
    /// Resends an unanswered probe and refused commands to the target, and other unanswered ones to the next replica.
    /// </summary>
    private void Retry(long now)
    {
        if (_state is Opening opening && opening.Command.RetryAt <= now && Waiting == 0)
        {
            opening.Suspend();
        }

        Resend(Unanswered(now).Where(command => _replicas.IsProbe(command.Request)), _replicas.Target, now);
        if (Unanswered(now).Any())
        {
            var due = now;
            if (_timer.MayRotate(now))
            {
                _timer.OnRotated(now);
                _replicas.RotateRetries();
                if (_timer.IsSilent(now))
                {
                    // A replica that has been silent for this long will not answer its latest requests either.
                    _replicas.AbandonTarget(now);
                    due = NeverAgain - 1;
                }
            }

            Resend(Unanswered(due), _replicas.RetryTarget, now);
        }

        Resend(_window.InFlight.Where(command => command.WasRefused && command.RetryAt <= now), _replicas.Target, now);
    }

    private IEnumerable<PendingCommand> Unanswered(long due) =>
        _window.InFlight.Where(command => !command.WasRefused && command.RetryAt <= due);

    /// <summary>Sends commands that are in flight again. They must ascend by their sequence numbers.</summary>
    private void Resend(IEnumerable<PendingCommand> commands, int target, long now)
    {
        foreach (var command in commands)
        {
            if (!_block.HasRoomFor(command))
            {
                SendBlock(target, _timer.ResendAfter, now);
            }

            _block.Add(command);
        }

        if (!_block.IsEmpty)
        {
            SendBlock(target, _timer.ResendAfter, now);
        }
    }

    /// <summary>
    /// Gives up on a command in flight. The session's lowest outstanding number moves past it, so that a late duplicate
    /// has no effect.
    /// </summary>
    private void GiveUp(PendingCommand command, Cause reason)
    {
        _window.Remove(command);
        _ledger.Abandon(command, reason);
    }

    private void WakeAt(long time) => Due = Math.Min(Due, time);

    private long NextDue(long now)
    {
        var due = Math.Min(_batching.Until, Math.Min(_queue.EarliestDeadline(), _storeRetries.EarliestDeadline()));
        foreach (var command in _window.InFlight)
        {
            due = Math.Min(due, Math.Min(command.Deadline, Math.Max(command.RetryAt, _backoff.Until)));
        }

        return _backoff.IsPaused(now) && Waiting > 0 ? Math.Min(due, _backoff.Until) : due;
    }

    private abstract record State;

    /// <summary>The replicas do not know the ID, and nothing is in flight.</summary>
    private sealed record Closed : State;

    /// <summary>Only the command that opens the session is in flight. Its retry time is the state's timer.</summary>
    private sealed record Opening(PendingCommand Command) : State
    {
        /// <summary>Whether its retries have stopped until a command needs the session again.</summary>
        public bool IsSuspended => Command.RetryAt == NeverAgain;

        public void Suspend() => Command.RetryAt = NeverAgain;
    }

    /// <summary>Queued commands are sent.</summary>
    private sealed record Open : State;

    /// <summary>The replicas have expired the session. No new commands are sent until those in flight end.</summary>
    /// <param name="Floor">The smallest ID that a new session may have.</param>
    private sealed record Expired(ulong Floor) : State;

    /// <summary>What the results of one message leave to be done after the last of them.</summary>
    private struct ResultsRead
    {
        /// <summary>The commands whose session has expired, which have left the window.</summary>
        public List<PendingCommand>? Expired { get; set; }

        /// <summary>The commands that a replica wants again with its continuation.</summary>
        public List<PendingCommand>? Continued { get; set; }

        /// <summary>The longest time that one of the commands waited for its result, not counting held reads.</summary>
        public long LongestWait { get; set; }
    }
}
