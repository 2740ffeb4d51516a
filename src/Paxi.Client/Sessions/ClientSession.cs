using System.Text;
using Paxi.Actors.Commands;
using Paxi.Actors.StoreGates;

namespace Paxi.Actors.Clients;

/// <summary>
/// The commands of a client that have one read mode, with their sequence numbers. Commands that go through the log need
/// a real session: it is opened first, and the replicas track it so that a retried command takes effect once. Reads
/// outside the log need no tracking. Each read mode has its own session that is never opened, so that those reads
/// neither wait for the log nor hold up its sequence numbers.
/// </summary>
internal sealed partial class ClientSession
{
    /// <summary>The maximum size of a block. A larger command is sent in a block by itself.</summary>
    public const int MaxBlockBytes = 512 << 10;

    private readonly ClientSettings _settings;
    private readonly IRequestSink _sink;
    private readonly HomeZone _home;
    private readonly Random _random;
    private readonly CommandWindow _window;
    private readonly AnswerTime _answers;
    private readonly List<PendingCommand> _block = [];
    private readonly List<(long Sequence, ReadOnlyMemory<byte> Body)> _bodies = [];
    private Queue<PendingCommand> _waiting = new();

    /// <summary>How many commands in the queue were already cancelled.</summary>
    private int _dead;

    private PendingCommand? _opening;
    private bool _isOpen;

    /// <summary>
    /// Set when the replicas have expired the session: the smallest ID that a new session may have. Until the commands
    /// in flight have ended, no new ones are sent.
    /// </summary>
    private ulong? _floor;

    /// <param name="mode">The read mode of its commands.</param>
    /// <param name="settings">The limits and timeouts.</param>
    /// <param name="sink">Sends the requests.</param>
    /// <param name="home">The client's local replicas.</param>
    /// <param name="random">The source of jitter.</param>
    /// <param name="first">The position of the replica to ask first.</param>
    public ClientSession(
        ReadMode mode, ClientSettings settings, IRequestSink sink, HomeZone home, Random random, int first)
    {
        (Mode, _settings, _sink, _random, _target, _retryTarget) = (mode, settings, sink, random, first, first);
        _home = home;
        _window = new CommandWindow(settings.MaxOutstanding);
        _answers = new AnswerTime(MaxTimeoutIntervals * settings.RetryInterval.Ticks);
        _interval = Jittered(settings.RetryInterval.Ticks);
        Id = sink.ChooseSession(0);
    }

    public ReadMode Mode { get; }

    public ulong Id { get; private set; }

    public bool IsOpen => _isOpen || Mode != ReadMode.Log;

    /// <summary>Commands that have no sequence number yet.</summary>
    public int Waiting => _waiting.Count - _dead;

    /// <summary>Commands that wait for revisions to be enabled.</summary>
    public int Parked => _parked.Count;

    /// <summary>Commands that were sent and are not answered.</summary>
    public int Outstanding => _window.Count;

    /// <summary>The total size of the session's commands, in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether one more command would wait for the window, or follow at least a full block.</summary>
    public bool HasBacklog => Waiting >= _window.Room || Bytes >= MaxBlockBytes;

    /// <summary>The replica that new commands are sent to.</summary>
    public ReplicaId Target => _settings.Replicas[_target];

    /// <summary>
    /// When <see cref="Sweep"/> has something to do at the earliest, in ticks of the monotonic clock.
    /// </summary>
    public long Due { get; private set; } = long.MaxValue;

    /// <summary>Queues a command. <see cref="Flush"/> sends it.</summary>
    public void Add(PendingCommand command)
    {
        command.Session = this;
        _waiting.Enqueue(command);
        _expectsNext = command.Command is Store.StoreCommand { IsFollowed: true };
        Bytes += command.Body.Length;
        WakeAt(command.Deadline);
    }

    /// <summary>
    /// Sends the queued commands in as few blocks as possible, as far as the window allows, unless they should wait to
    /// be batched.
    /// </summary>
    public void Flush(long now)
    {
        if (_floor is { } floor && Outstanding == 0)
        {
            Renew(floor);
        }

        if (Waiting > 0 && now >= _pausedUntil && _floor is null)
        {
            if (!IsOpen)
            {
                Open(now);
            }
            else if (Holds(now))
            {
                return;
            }
            else
            {
                SendWaiting(now);
            }
        }

        _heldSince = NotHeld;
    }

    /// <summary>Completes the command of each result. Late and duplicate results are ignored.</summary>
    /// <exception cref="Wire.WireFormatException">
    /// The message is malformed. The results before the error have been applied.
    /// </exception>
    public void Take(ClientReplies replies, long now)
    {
        Heard(now);
        if (ProgressNotice.IsOne(replies))
        {
            PostponeRetries(ProgressNotice.Sequences(replies), now);
            return;
        }

        Forget();
        _backOff = FirstBackOff;
        if (Mode is ReadMode.Log or ReadMode.Leader)
        {
            Follow(replies.Leader);
        }

        List<PendingCommand>? expired = null;
        List<PendingCommand>? continued = null;
        var longest = 0L;
        var reader = new ResultReader(replies);
        while (reader.Next())
        {
            if (reader.Status == CommandStatus.SessionExpired && Mode == ReadMode.Log)
            {
                _floor = Math.Max(_floor ?? 0, reader.Floor);
                if (_window.Find(reader.Sequence) is { } refused)
                {
                    _window.Remove(refused);
                    (expired ??= []).Add(refused);
                }
            }
            else if (reader.Status == CommandStatus.NotRepeated && expired?[^1] is { Copies: 1 } only
                && only.Sequence == reader.Sequence)
            {
                only.Copies = 0;
            }
            else if (_window.Find(reader.Sequence) is { } command)
            {
                longest = command.IsHeld ? longest : Math.Max(longest, now - command.SentAt);
                if (Denials.IsOne(replies, reader.Status))
                {
                    Deny(command, Encoding.UTF8.GetString(reader.Body.Span));
                }
                else if (reader.Status != CommandStatus.Continue)
                {
                    Finish(command, reader.Status, reader.Body, replies, now);
                }
                else if (!command.IsContinued && !command.IsOpening)
                {
                    // A retry may have reached another replica that chose differently. The first answer wins.
                    EndProbe(command, reader.Status);
                    Bytes += command.Continue(reader.Body);
                    (continued ??= []).Add(command);
                }
            }
        }

        RestartCycle();
        if (longest > 0)
        {
            _answers.Add(longest);
        }

        if (expired is not null)
        {
            SendInNewSession(expired);
        }

        if (continued is not null)
        {
            SendOn(continued, now);
        }

        Flush(now);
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
            GiveUp(command, "cancelled");
            if (_floor is not null && Outstanding == 0)
            {
                WakeAt(0);
            }
        }
        else if (command.IsParked)
        {
            End(command, Ending(command, "cancelled"));
        }
        else
        {
            End(command, Ending(command, "cancelled"));
            _dead++;
            if (_dead > 64 && _dead > _waiting.Count / 2)
            {
                ExpireWaiting(0);
            }
        }
    }

    /// <summary>Ends all commands.</summary>
    public void Stop(string reason)
    {
        ForEachOutstanding(command =>
        {
            if (!command.IsOpening)
            {
                End(command, Ending(command, reason));
            }
        });
        _window.Reset();
        EndWaiting(reason);
        EndParked(long.MaxValue, reason);
    }

    /// <summary>
    /// The reply for a command that ends unanswered: failed if it was never sent, and otherwise unknown.
    /// </summary>
    private Reply Ending(PendingCommand command, string reason)
    {
        var why = (command.Denial ?? _sink.ConnectionError) is { } error ? $"; {error}" : "";
        why += _sink.IsClusterReplaced ? $". {Remoting.ClusterPin.Replaced}" : "";
        return command.Copies == 0
            ? Replies.Failed($"{reason} before it was sent{why}")
            : Replies.Unknown($"{reason} before it was answered{why}");
    }

    /// <summary>
    /// Handles an attempt that lacked a permission. Each replica has its own access rules, so a write has failed only
    /// when all its attempts were denied. No further attempt is made.
    /// </summary>
    private void Deny(PendingCommand command, string reason)
    {
        var error = $"denied: {reason}";
        // The attempts of a continued command are counted from zero again, and this may be an earlier one.
        if (!command.IsOpening && !command.IsRead && (command.IsContinued || --command.Copies > 0))
        {
            (command.Denial, command.RetryAt) = ($"one attempt was {error}", NeverAgain);
            return;
        }

        _window.Remove(command);
        if (command.IsOpening)
        {
            Renew(0);
            EndWaiting(error, isFullMessage: true);
        }
        else
        {
            End(command, Replies.Failed(error));
        }
    }

    private void Open(long now)
    {
        if (_opening is null)
        {
            _opening = PendingCommand.Opening();
            _window.Add(_opening);
        }
        else if (_opening.RetryAt != NeverAgain)
        {
            return;
        }

        _block.Add(_opening);
        SendBlock(_target, now);
    }

    private void Finish(
        PendingCommand command, CommandStatus status, ReadOnlyMemory<byte> body, ClientReplies from, long now)
    {
        _window.Remove(command);
        EndProbe(command, status);
        if (StoreRequest.IsNeededBy(command.Command))
        {
            FinishStore(command, status, body, from, now);
            return;
        }

        if (!command.IsOpening)
        {
            End(command, Replies.Of(command, status, body, from));
            return;
        }

        _opening = null;
        if (status == CommandStatus.Done)
        {
            (_isOpen, _wasOpenedLocally) = (true, from.Slot == 0 && from.Ballot == Ballot.Zero);
        }
        else
        {
            Renew(0);
            EndWaiting($"no session was opened: status {(byte)status}");
        }
    }

    /// <summary>
    /// Handles commands whose session has expired. Reads, and writes that certainly had no effect, are retried in a new
    /// session. The others have an unknown outcome.
    /// </summary>
    private void SendInNewSession(List<PendingCommand> expired)
    {
        var waiting = new Queue<PendingCommand>(_waiting.Count + expired.Count);
        foreach (var command in expired)
        {
            if (command.IsOpening)
            {
                _opening = null;
            }
            else if (command.Copies == 0 || command.IsRead)
            {
                (command.Sequence, command.Request) = (0, 0);
                waiting.Enqueue(command);
            }
            else
            {
                End(command, Replies.Unknown("the session expired; an earlier attempt may have taken effect"));
            }
        }

        foreach (var command in _waiting.Where(command => !command.IsOver))
        {
            waiting.Enqueue(command);
        }

        (_waiting, _dead) = (waiting, 0);
    }

    /// <summary>Starts a new session for the queued commands.</summary>
    private void Renew(ulong floor)
    {
        _window.Reset();
        (_floor, _opening, _isOpen) = (null, null, false);
        try
        {
            Id = _sink.ChooseSession(floor);
        }
        catch (InvalidOperationException fault)
        {
            EndWaiting(fault.Message);
        }
    }

    /// <summary>
    /// Gives up on a command in flight. The session's lowest outstanding number moves past it, so that a late duplicate
    /// has no effect.
    /// </summary>
    private void GiveUp(PendingCommand command, string reason)
    {
        _window.Remove(command);
        End(command, Ending(command, reason));
    }

    /// <param name="reason">Why they end.</param>
    /// <param name="isFullMessage">
    /// Whether the reason is the complete error message for commands that were never sent.
    /// </param>
    private void EndWaiting(string reason, bool isFullMessage = false)
    {
        foreach (var command in _waiting)
        {
            if (!command.IsOver)
            {
                End(command, isFullMessage && command.Copies == 0 ? Replies.Failed(reason) : Ending(command, reason));
            }
        }

        _waiting.Clear();
        _dead = 0;
    }

    private void End(PendingCommand command, Reply reply)
    {
        Bytes -= command.Body.Length;
        _sink.Ended(reply.Outcome);
        command.End(reply);
    }

    private void ForEachOutstanding(Action<PendingCommand> action)
    {
        for (var sequence = _window.Lowest; sequence < _window.Next; sequence++)
        {
            if (_window.Find(sequence) is { } command)
            {
                action(command);
            }
        }
    }
}

/// <summary>What a session needs from the client actor.</summary>
internal interface IRequestSink
{
    /// <summary>Why replicas may not be answering, as far as the transport knows.</summary>
    string? ConnectionError => null;

    /// <summary>Whether most of the client's addresses lead to another cluster than its own.</summary>
    bool IsClusterReplaced => false;

    void Send(ReplicaId to, ClientRequests requests);

    /// <summary>An id for a new session, at least <paramref name="floor"/>.</summary>
    /// <exception cref="InvalidOperationException">There is none; the message says why.</exception>
    ulong ChooseSession(ulong floor);

    /// <summary>
    /// Tries to enable revisions, and reports the reply to all sessions through
    /// <see cref="ClientSession.TakeBeginning"/>.
    /// </summary>
    void BeginRevisions()
    {
    }

    /// <summary>A command ended.</summary>
    void Ended(Outcome outcome);
}
