using System.Diagnostics;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

/// <summary>
/// A command that the client has accepted, together with its waiting caller. It completes once. After it is handed to
/// the client actor, only that actor uses it.
/// </summary>
internal sealed class PendingCommand
{
    /// <summary>The <see cref="RetryAt"/> of a command in flight that no timeout resends.</summary>
    public const long NeverAgain = long.MaxValue;

    private const int MaxReusedWriterBytes = 64 << 10;

    private static readonly TimeSpan MaxTimeout = TimeSpan.FromDays(1);

    [ThreadStatic]
    private static WireWriter? s_writer;

    private readonly IActorRef? _asker;
    private readonly TaskCompletionSource<Reply>? _completion;

    private PendingCommand(
        Command? command, ReadOnlyMemory<byte> body, IActorRef? asker, TaskCompletionSource<Reply>? completion)
    {
        (Command, Body, _asker, _completion) = (command, body, asker, completion);
    }

    /// <summary>Null for the command that opens the session.</summary>
    public Command? Command { get; }

    public bool IsOpening => Command is null;

    public MachineKind Machine => Command switch
    {
        null => MachineKind.Unstated,
        Invoke invoke => invoke.Machine,
        _ => MachineKind.Store,
    };

    /// <summary>The only key that it uses; null if it may use several.</summary>
    public string? Key => Command switch
    {
        KeyCommand command => command.Key,
        Put put => put.Key,
        Add add => add.Key,
        Scan { Range.IsSingle: true } scan => KeyEncoding.GetString(scan.Range.Start.Span),
        _ => null,
    };

    /// <summary>The command in the encoding of the state machine.</summary>
    public ReadOnlyMemory<byte> Body { get; private set; }

    /// <summary>Whether the body has the prefix of a <see cref="Continuation"/>.</summary>
    public bool IsContinued { get; private set; }

    /// <summary>
    /// Whether the command certainly changes nothing, so that it may be executed twice. The read-only flag of a custom
    /// command is trusted only outside the log, where the replica checks it.
    /// </summary>
    public bool IsRead { get; private set; }

    /// <summary>The read mode. It is <see cref="ReadMode.Log"/> for every write.</summary>
    public ReadMode Mode { get; private set; }

    /// <summary>Whether it is a long poll, which a replica may hold for <see cref="WatchHold.MaxDuration"/>.</summary>
    public bool IsHeld { get; private set; }

    /// <inheritdoc cref="StoreCommand.IsPinned"/>
    public bool IsPinned => Command is StoreCommand { IsPinned: true };

    /// <summary>Whether it was resent in a block of its own, to find out whether a refusal applies to it.</summary>
    public bool WasSentAlone { get; set; }

    /// <summary>The position of the replica to which it was last sent.</summary>
    public int Target { get; set; }

    public ClientLane Lane => Command switch
    {
        RenewLeases => ClientLane.Renewals,
        ReadChanges when IsHeld => ClientLane.Held,
        StoreCommand { FollowsWatches: true } => ClientLane.Held,
        ReadChanges => ClientLane.Watches,
        StoreCommand { HasPriority: true } => ClientLane.Priority,
        _ => ClientLane.Ordinary,
    };

    /// <summary>The session that it was added to; null before.</summary>
    public ClientSession? Session { get; set; }

    /// <summary>The time at which the client gives up, in ticks of the scheduler's monotonic clock.</summary>
    public long Deadline { get; set; } = long.MaxValue;

    /// <summary>The sequence number, or 0 before one is assigned.</summary>
    public long Sequence { get; set; }

    /// <summary>Its size when it entered the <see cref="CommandWindow"/>. Its body may grow afterwards.</summary>
    public int WindowBytes { get; set; }

    /// <summary>The bytes that the session awaited when it entered the window, including its own.</summary>
    public long BytesInFlight { get; set; }

    /// <summary>Whether it is in the <see cref="CommandWindow"/>, and no reply is expected soon.</summary>
    public bool IsStalled { get; set; }

    /// <summary>The number of the message in which it was last sent.</summary>
    public long Request { get; set; }

    /// <summary>How many attempts were sent that may take effect, under any sequence number.</summary>
    public int SentAttempts { get; set; }

    /// <summary>When it was first sent in its session, in ticks of the scheduler's monotonic clock.</summary>
    public long SentAt { get; set; }

    /// <summary>When it may be sent again, in ticks of the scheduler's monotonic clock.</summary>
    public long RetryAt { get; set; }

    public bool MayBeResent => RetryAt != NeverAgain;

    public AttemptState Attempt { get; set; }

    public bool IsAwaited => Attempt == AttemptState.Awaited;

    /// <summary>Whether it was repeated to find a loss, so that its result releases other overdue commands.</summary>
    public bool IsSpeculative { get; set; }

    /// <summary>
    /// Whether a lease or a lock may depend on it. Such a command is resent whenever it is late, because the connection
    /// to another replica may have no queue. The scan of a range is excluded, because its result may be large.
    /// </summary>
    public bool IsUrgent => Lane is ClientLane.Renewals or ClientLane.Priority
        && Command is not (ScanKeys or Scan { Range.IsSingle: false }) && Body.Length < OverdueCommands.LargeBytes;

    public bool IsRefusedOrLost => Attempt == AttemptState.RefusedOrLost;

    /// <summary>
    /// Whether only <see cref="OverdueCommands"/> may resend it, which first resends one command as a trial. A held
    /// read is exempt, because its trial would be held too. The hold already limits its copies.
    /// </summary>
    public bool NeedsTrial => IsAwaited && !IsHeld && !IsUrgent;

    /// <summary>How often it was resent to the next replica.</summary>
    public int Trials { get; set; }

    /// <summary>The lowest outstanding number with which it was first sent.</summary>
    public long FirstLowest { get; set; }

    /// <summary>
    /// Whether its attempts carried different lowest outstanding numbers, so that the session table may treat them
    /// differently.
    /// </summary>
    public bool AttemptsDiffer { get; set; }

    /// <summary>The client's span for it, if that is sampled.</summary>
    public Activity? Span { get; set; }

    /// <summary>The known reason why it does not complete. It is reported if the command is given up.</summary>
    public Cause? LastError { get; set; }

    /// <summary>The reply with which it ends, unless the result of another attempt still arrives.</summary>
    public Reply? Fallback { get; set; }

    /// <summary>How often it was refused because revisions were not enabled.</summary>
    public byte StoreRetryCount { get; set; }

    /// <summary>Whether it waits for revisions to be enabled.</summary>
    public bool IsParked { get; set; }

    public bool HasEnded { get; private set; }

    /// <summary>Creates the command that opens a session, which has an empty body.</summary>
    public static PendingCommand Opening() => new(null, default, null, null);

    /// <exception cref="InvalidCommandException">It cannot be encoded; the message says why.</exception>
    public static PendingCommand Of(Command command, IActorRef asker) => new(command, Encode(command), asker, null);

    /// <exception cref="InvalidCommandException">It cannot be encoded; the message says why.</exception>
    public static PendingCommand Of(Command command, TaskCompletionSource<Reply> completion) =>
        new(command, Encode(command), null, completion);

    /// <summary>Determines the read mode and the deadline.</summary>
    public void Accept(ClientSettings settings, long now)
    {
        var isReadOnly = KeyValueCodec.IsReadOnly(Command!);
        Mode = isReadOnly ? Command!.ModeOr(settings.ReadMode) : ReadMode.Log;
        IsRead = isReadOnly && (Mode != ReadMode.Log || Command is not Invoke);
        IsHeld = Mode == ReadMode.Any && Command is ReadChanges read && WatchHold.ChannelOf(read) is not null;
        var start = Command is StoreCommand retried ? now - retried.TimeSpent.Ticks : now;
        Deadline = start + TimeoutTicks(settings) + (IsHeld ? WatchHold.MaxDuration.Ticks : 0);
    }

    /// <summary>Whether at most a tenth of its timeout is left.</summary>
    public bool IsNearDeadline(ClientSettings settings, long now) => Deadline - now <= TimeoutTicks(settings) / 10;

    private long TimeoutTicks(ClientSettings settings) => (Command!.Timeout ?? settings.Timeout).Ticks;

    public void Postpone(long until) => RetryAt = Math.Max(RetryAt, until);

    /// <summary>Prefixes the body with the replica's continuation. Earlier attempts had no effect.</summary>
    /// <returns>By how many bytes it grew.</returns>
    public int Continue(ReadOnlyMemory<byte> given)
    {
        var previousLength = Body.Length;
        (Body, IsContinued, SentAttempts) = (Continuation.Join(given.Span, Body.Span), true, 0);
        return Body.Length - previousLength;
    }

    /// <summary>Passes the reply to the caller, unless the command has already ended.</summary>
    public void End(Reply reply)
    {
        if (HasEnded)
        {
            return;
        }

        HasEnded = true;
        _completion?.TrySetResult(reply);
        if (_asker is not null && !_asker.IsNobody())
        {
            _asker.Tell(reply, ActorRefs.NoSender);
        }
    }

    private static ReadOnlyMemory<byte> Encode(Command command)
    {
        if (command.Timeout is { } timeout && (timeout <= TimeSpan.Zero || timeout > MaxTimeout))
        {
            throw new InvalidCommandException(
                $"a timeout must be between 0 and {MaxTimeout.TotalHours} hours; this one is {timeout}");
        }

        if (command.Mode is { } mode && mode > ReadMode.Any)
        {
            throw new InvalidCommandException($"{(byte)mode} is not a read mode");
        }

        if (command is Transact { MayApplyInPart: false } transaction && HasSwapBesideWrite(transaction.Commands))
        {
            throw new InvalidCommandException(
                "a compare-and-set must be the only write of a Transact, because a mismatch would not stop the other "
                + "writes; use UpdateAsync, TransactIfAsync or a Conditional");
        }

        var writer = s_writer ??= new WireWriter();
        writer.Clear();
        StoreRequest.WritePrefix(command, writer);
        KeyValueCodec.Write(command is Conditional guarded ? ClientConditions.Prepare(guarded) : command, writer);
        if (writer.Length > MaxReusedWriterBytes)
        {
            // The writer is not used again, so the command can keep its buffer unless much of that is unused.
            s_writer = null;
            if (writer.Capacity - writer.Length <= writer.Length / 8)
            {
                return writer.WrittenMemory;
            }
        }

        return writer.ToArray();
    }

    private static bool HasSwapBesideWrite(IReadOnlyList<KeyCommand> commands) =>
        commands.Any(static command => command is CompareAndSet)
        && commands.Count(static command => !KeyValueCodec.IsReadOnly(command)) > 1;
}
