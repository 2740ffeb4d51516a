using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

// The path of a write:
//
//   Add        puts it into the CommandQueue.
//   Flush      opens the session if necessary. CommandSender then numbers the write in the CommandWindow, and sends it.
//   Sweep      sends it again if it was lost, and gives up at its deadline.
//   OnReplies  passes its result to the ResultHandler, which completes the caller's task.
//
// When a command is sent again:
//
// Copies of late commands would keep a slow cluster overloaded, so the session needs evidence of a loss: a closed
// connection, a ClientRefusal, a ClientInterrupted, a DropNotice or a QuorumNotice. OverdueCommands finds other losses.
//
// Why a write may be sent again:
//
// A client cannot tell a lost request from a lost reply, so it must retry a write that may have been executed. Each
// retry has the same session ID and sequence number. The replicas record the results by these numbers, and answer a
// duplicate from that record instead of executing it. Each block also carries the lowest number that the client still
// waits for. The replicas discard the results below it, and never execute those numbers afterwards.
//
// Under a new number, the replicas would not recognize a duplicate. A write therefore gets a new number only if none of
// its attempts can take effect: after the session has expired (ResultHandler), when its key lacks a quorum
// (RefusalHandler), or before revisions are enabled (StoreRetries). Without that proof, the write keeps its number or
// ends with an unknown outcome. A read changes nothing, so it may always get a new number.

/// <summary>
/// A client session: the commands of a client that have one read mode, with their sequence numbers. The replicas track
/// only the sessions whose commands go through the log. Each other read mode has its own session, so that its reads
/// neither wait for the log nor hold up its sequence numbers. Times are ticks of the monotonic clock.
/// </summary>
internal sealed class ClientSession
{
    private readonly IRequestSink _sink;
    private readonly CommandLedger _ledger;
    private readonly CommandQueue _queue;
    private readonly CommandWindow _window;
    private readonly StoreRetries _storeRetries;
    private readonly BatchingDelay _batching = new();
    private readonly ReplyTimer _timer;
    private readonly Backoff _backoff;
    private readonly SessionLifecycle _lifecycle;
    private readonly CommandSender _sender;
    private readonly ResultHandler _results;
    private readonly RefusalHandler _refusals;
    private ClientSettings _settings;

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
        _queue = new CommandQueue(_ledger, settings.MayReorder);
        _window = new CommandWindow(settings.MaxOutstanding, settings.RetryInterval);
        _storeRetries = new StoreRetries(settings, sink, _ledger, _queue);
        _timer = new ReplyTimer(settings.RetryInterval, random);
        _backoff = new Backoff(settings.RetryInterval, random);
        _lifecycle = new SessionLifecycle(mode, sink, _queue, _window);
        var replicas = new ReplicaSelector(mode, settings, home, first);
        var block = new BlockSender(mode, settings, sink);
        var overdue = new OverdueCommands(_window, _timer);
        var slowWrites = new SlowWrites(_lifecycle, _window, _timer);
        _sender = new CommandSender(_lifecycle, _window, block, replicas, _timer, overdue, slowWrites, _backoff);
        _results = new ResultHandler(
            mode, _lifecycle, _queue, _window, _ledger, _sender, overdue, _storeRetries, settings.RetryInterval);
        _refusals = new RefusalHandler(mode, _lifecycle, _window, _ledger, _sender, _timer);
    }

    public ReadMode Mode { get; }

    /// <summary>Whether this is a session of <see cref="ClientLane.Deferred"/>.</summary>
    public bool IsDeferred { get; init; }

    public ulong Id => _lifecycle.Id;

    public bool IsOpen => _lifecycle.IsOpen;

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

    /// <summary>Whether a new command would not have to wait for earlier ones.</summary>
    public bool HasRoom => !_lifecycle.IsEnding && !_window.IsFull && Waiting == 0;

    /// <summary>The replica that new commands are sent to.</summary>
    public ReplicaId Target => _settings.Replicas[_sender.Replicas.Target];

    /// <summary>The earliest time at which <see cref="Sweep"/> has something to do.</summary>
    public long Due => _sender.Due;

    private long DrainsUntil => _lifecycle.DrainsUntil(_settings.RetryInterval);

    /// <summary>Whether one more command would wait for the window, or follow at least a full block.</summary>
    public bool HasBacklog(long now) =>
        Waiting >= _window.Room || Bytes >= BlockSender.MaxBytes || _window.IsCongested(now);

    /// <summary>Queues a command. <see cref="Flush"/> sends it.</summary>
    public void Add(PendingCommand command)
    {
        command.Session = this;
        _ledger.Add(command);
        _queue.Enqueue(command);
        _batching.OnQueued(command);
        _sender.WakeAt(command.Deadline);
    }

    /// <summary>
    /// Sends the queued commands in as few blocks as possible, as far as the window allows, unless they should wait to
    /// be batched. It opens the session first.
    /// </summary>
    public void Flush(long now)
    {
        _lifecycle.CloseIfEndingAndIdle();
        var maySend = Waiting > 0 && !_backoff.IsPaused(now);
        if (maySend)
        {
            _lifecycle.CloseIfQuiet(now);
        }

        if (maySend && IsOpen)
        {
            SendOrDelay(now);
            return;
        }

        if (maySend && _lifecycle.BeginOpening() is { } opening)
        {
            _sender.SendAlone(opening, _sender.Replicas.Target, now);
        }

        _batching.Stop();
    }

    /// <summary>Completes the command of each result. Late and duplicate results are ignored.</summary>
    /// <exception cref="WireFormatException">
    /// The message is malformed. The results before the error have been applied.
    /// </exception>
    public void OnReplies(ClientReplies replies, long now)
    {
        _timer.OnHeard(now);
        if (ProgressNotice.IsOne(replies))
        {
            _sender.PostponeRetries(_window.FindAll(ProgressNotice.Sequences(replies)), now);
            return;
        }

        _batching.OnReplies();
        _backoff.Reset();
        _ledger.TimeoutKind = FailureKind.TimedOut;
        if (Mode is ReadMode.Log or ReadMode.Leader)
        {
            _sender.Replicas.OnAnswer(replies, now);
        }

        var followUp = default(ResultHandler.FollowUp);
        try
        {
            for (var result = new ResultReader(replies); result.Next();)
            {
                _results.OnResult(in result, replies, ref followUp, now);
            }
        }
        finally
        {
            // The expired commands have left the window, so nothing else would end them after a malformed result.
            _results.AfterResults(followUp, now);
            Flush(now);
        }
    }

    /// <summary>Ends commands past their deadline, resends lost ones, and resumes after a pause.</summary>
    public void Sweep(long now)
    {
        ExpireQueued(now);
        _storeRetries.Expire(now, Cause.TimedOut);
        foreach (var command in _window.InFlight)
        {
            if (command.Deadline <= now)
            {
                if (_timer.IsSilent(now) && !_sender.Replicas.IsProbe(command.Request))
                {
                    _sender.Replicas.OnUnanswered(now);
                }

                GiveUp(command, Cause.TimedOut);
            }
            else if (command.Command is ReadChanges && command.SentAttempts > 2 * _settings.Replicas.Length
                && _sink.IsClusterReplaced)
            {
                // The remaining addresses may still lead to its own cluster, so they were all asked first.
                GiveUp(command, new Cause(FailureKind.ClusterReplaced, "the watch ended"));
            }
        }

        if (!_backoff.IsPaused(now))
        {
            _sender.Retry(now);
            Flush(now);
        }

        _sender.Due = NextDue(now);
    }

    public void OnRefusal(ClientRefusal refusal, long now)
    {
        if (_refusals.OnRefusal(refusal, now))
        {
            Flush(now);
        }
    }

    /// <inheritdoc cref="RefusalHandler.OnQuorumNotice"/>
    public List<PendingCommand> OnQuorumNotice(QuorumNotice notice, long now) =>
        _refusals.OnQuorumNotice(notice, IsDeferred, now);

    public void OnDropped(DropNotice notice, long now)
    {
        var dropped = _window.FindAll(notice.Sequences);
        if (notice.FailedOverAt is { } replica)
        {
            OnFailedOver(_settings.Replicas.IndexOf(replica), [.. dropped], now);
        }
        else if (notice.NeedsPause)
        {
            _sender.ResendLater(dropped, now);
        }
        else
        {
            _sender.ResendSoon(dropped.ToHashSet().Contains, now);
        }
    }

    /// <summary>
    /// Results are queued on the connection from a replica. They may be those of other commands, so this excuses only
    /// the first half of a command's time. The other lanes must not wait behind them at all.
    /// </summary>
    public void OnSaturated(int replica, long now) => _sender.PostponeRetries(
        _window.InFlight.Where(command => command.Target == replica
            && command is { Lane: ClientLane.Ordinary, IsOpening: false }
            && now - command.SentAt < command.Deadline - now),
        now);

    /// <summary>The commands in flight may be lost, but the replica is alive, so it gets them again at once.</summary>
    public void OnInterrupted(long now)
    {
        _timer.OnHeard(now);
        _sender.ResendSoon(static _ => true, now);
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
        if (_sender.ReplicaCount == 1)
        {
            _sender.ResendLater(_window.InFlight, now);
            return;
        }

        _sender.Replicas.OnDisconnected(replica, now);
        _sender.ResendSoon(command => command.Target == replica, now);
    }

    /// <inheritdoc cref="CommandSender.OnReplicasChanged"/>
    public void OnReplicasChanged(ClientSettings settings, HomeZone home, int[] positions, long now)
    {
        _settings = settings;
        _sender.OnReplicasChanged(settings, home, positions, now);
    }

    /// <summary>Handles the reply to enabling revisions. Parked commands are retried, or fail with it.</summary>
    public void OnRevisionsReply(Reply reply, long now)
    {
        _storeRetries.OnRevisionsReply(reply);
        Flush(now);
    }

    /// <summary>
    /// Whether queued commands wait only for a few overdue ones, such as those for keys without a quorum. With a total
    /// order, a command cannot stay undecided for long while later ones are answered.
    /// </summary>
    public bool IsBlocked(long now) => Waiting > 0 && IsOpen && _sender.Replicas.HasNoLeader && IsBlockerOverdue(now);

    private bool IsBlockerOverdue(long now) =>
        _window.Blocker is { } oldest && now - oldest.SentAt >= _settings.RetryInterval.Ticks;

    /// <summary>
    /// Moves the queued commands to another session. They have no sequence number, so no attempt of a write among them
    /// can take effect. The commands in flight stay here with their numbers and deadlines.
    /// </summary>
    public void HandOver(ClientSession next, long now)
    {
        next._sender.Replicas.ContinueFrom(_sender.Replicas, now);
        next._timer.OnHeard(now);
        _queue.TakeAll().ForEach(next.Add);
        _batching.Stop();
        next.Flush(now);
    }

    /// <summary>Cancels a command. It fails if it was never sent, and otherwise has an unknown outcome.</summary>
    public void Cancel(PendingCommand command)
    {
        if (command.HasEnded)
        {
            return;
        }

        if (command.Sequence > 0)
        {
            GiveUp(command, Cause.Cancelled);
            if (Waiting > 0 || (_lifecycle.IsEnding && Outstanding == 0))
            {
                _sender.WakeAt(0);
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

    /// <summary>Ends all commands. Only a session that no replica has answered may be used afterwards.</summary>
    public void Stop(Cause reason)
    {
        foreach (var command in _window.InFlight.Where(static command => !command.IsOpening))
        {
            GiveUp(command, reason);
        }

        _queue.EndAll(reason);
        _storeRetries.Expire(long.MaxValue, reason);
    }

    /// <param name="replica">The index of the replica, or -1 if the client knows it only by its address.</param>
    /// <param name="named">The commands that the notice names.</param>
    private void OnFailedOver(int replica, HashSet<PendingCommand> named, long now)
    {
        if (replica < 0)
        {
            OnInterrupted(now);
        }
        else if (Outstanding > 0 && _timer.IsSilent(now))
        {
            // The session may have moved on to the very replica that has failed.
            _sender.Replicas.SwitchTo(replica, now);
            _timer.OnHeard(now);
            _sender.ResendSoon(command => command.Target != replica || MayBeLost(command), now);
        }
        else
        {
            _sender.ResendSoon(command => command.Target == replica && MayBeLost(command), now);
        }

        // A large command that is not named waits for another owner. If the replica has overlooked it, a trial follows.
        bool MayBeLost(PendingCommand command) => !_sender.Replicas.HasNoLeader || !command.NeedsTrial
            || command.Body.Length < ProgressNotice.LargeBytes || named.Contains(command);
    }

    /// <summary>
    /// The commands of a burst have almost the same deadline. If each timeout made room for the next of them, the whole
    /// queue would reach a slow cluster at once, too late for an answer, and every outcome would be unknown.
    /// </summary>
    private void ExpireQueued(long now)
    {
        var timeoutMakesRoom = (_window.IsFull || _window.IsCongested(now))
            && _window.InFlight.Any(command => command.Deadline <= now);
        _queue.Expire(command => timeoutMakesRoom ? command.IsNearDeadline(_settings, now) : command.Deadline <= now);
    }

    private void SendOrDelay(long now)
    {
        if (now < DrainsUntil)
        {
            _batching.Stop();
            _sender.WakeAt(DrainsUntil);
            return;
        }

        _batching.RecordLoad(Load);
        if (_batching.ExpectsMore(_queue, _window.Active))
        {
            _batching.Start(now);
            _sender.WakeAt(_batching.Until);
            if (now < _batching.Until)
            {
                return;
            }
        }

        _batching.Stop();
        _sender.SendQueued(_queue, now);
    }

    /// <summary>
    /// Gives up on a command in flight, whose outcome is then unknown. A delayed attempt can still take effect, until
    /// the replicas execute a block whose lowest outstanding number is above the command's.
    /// </summary>
    private void GiveUp(PendingCommand command, Cause reason)
    {
        _window.Remove(command);
        _ledger.Abandon(command, reason);
    }

    private long NextDue(long now)
    {
        var due = Math.Min(_batching.Until, Math.Min(_queue.EarliestDeadline(), _storeRetries.EarliestDeadline()));
        foreach (var command in _window.InFlight)
        {
            due = Math.Min(due, Math.Min(command.Deadline, _sender.DueOf(command)));
        }

        due = Waiting > 0 && now < DrainsUntil ? Math.Min(due, DrainsUntil) : due;
        return _backoff.IsPaused(now) && Waiting > 0 ? Math.Min(due, _backoff.Until) : due;
    }
}
