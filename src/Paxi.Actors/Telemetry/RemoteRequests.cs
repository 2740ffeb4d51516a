using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Remoting;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Telemetry;

/// <summary>
/// Times the commands that clients send to one gateway, from their first arrival until their result. A refusal does not
/// end a command, because its client retries it. A command without a result is counted when the timeout has passed.
/// Commands that wait when an epoch ends are not counted, because their clients send them to the next gateway.
/// </summary>
/// <remarks>It affects no decision. It allocates only when more commands wait than ever before.</remarks>
/// <param name="scheduleExpiry">Causes one later call of <see cref="Expire"/>.</param>
internal sealed class RemoteRequests(
    IRequestObserver observer, TimeSpan timeout, ITimeProvider clock, Action scheduleExpiry)
{
    /// <summary>While this many commands wait, further ones are not counted.</summary>
    public const int MaxCommands = 1 << 16;

    public static readonly TimeSpan ExpiryInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(ulong Session, long Sequence), Waiting> _waiting = [];
    private bool _isExpiryScheduled;

    private enum Operation : byte
    {
        Read,
        Write,

        /// <summary>
        /// Opens a session. It counts only if it does not succeed, and then stands for the commands that wait for it
        /// in the client.
        /// </summary>
        Opening,
    }

    /// <summary>Counts a request that reaches no gateway. Its block may be malformed.</summary>
    public static void RecordDropped(
        IRequestObserver observer, ClientRequests requests, IActorRef client, Outcome outcome)
    {
        // These include the long polls of watches, and the pings with which a client finds out whether a replica is up.
        if (requests.Mode == ReadMode.Any)
        {
            return;
        }

        if (!observer.IsEnabled || IsOfServer(client) || !BatchReader.TryValidate(requests.Block, out _))
        {
            return;
        }

        var reader = new BatchReader(requests.Block);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            var operation = OperationOf(reader.Body, requests.Mode, requests.Machine == MachineKind.Store);
            observer.Record(operation == Operation.Read, outcome, TimeSpan.Zero);
        }
    }

    /// <summary>Starts timing a well-formed block that comes directly from its client, and has no long polls.</summary>
    /// <param name="isStore">False for the commands of a custom state machine.</param>
    public void Begin(Batch block, ReadMode mode, bool isStore, IActorRef client)
    {
        if (!observer.IsEnabled || IsOfServer(client))
        {
            return;
        }

        var now = clock.MonotonicClock;
        var reader = new BatchReader(block);
        reader.NextBlock();
        while (reader.NextCommand() && _waiting.Count < MaxCommands)
        {
            ref var command = ref CollectionsMarshal.GetValueRefOrAddDefault(
                _waiting, (reader.Session, reader.Sequence), out var isRetry);
            command = isRetry
                ? command with { OpenAttempts = command.OpenAttempts + 1 }
                : new Waiting(now, OperationOf(reader.Body, mode, isStore), OpenAttempts: 1);
        }

        ScheduleExpiry();
    }

    /// <summary>Notes that one attempt of each command in a well-formed batch had no effect.</summary>
    public void Refuse(Batch batch)
    {
        for (var reader = new BatchReader(batch); _waiting.Count > 0 && reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                ref var command = ref CollectionsMarshal.GetValueRefOrNullRef(
                    _waiting, (reader.Session, reader.Sequence));
                if (!Unsafe.IsNullRef(ref command))
                {
                    command = command with { OpenAttempts = command.OpenAttempts - 1 };
                }
            }
        }
    }

    /// <summary>Counts the commands that have a result in this reply.</summary>
    public void Answer(IClientReply reply)
    {
        if (_waiting.Count == 0 || reply is not ClientReplies replies)
        {
            return;
        }

        var now = clock.MonotonicClock;
        try
        {
            for (var reader = new ResultReader(replies); reader.Next();)
            {
                // After this status, the client sends the same command again.
                if (reader.Status == CommandStatus.Continue)
                {
                    continue;
                }

                if (_waiting.Remove((replies.Session, reader.Sequence), out var command)
                    && OutcomeOf(command, reader.Status, reader.Body.Span) is { } outcome)
                {
                    Record(command, outcome, now);
                }
            }
        }
        catch (WireFormatException)
        {
            // A peer has sent a malformed reply. Its remaining commands count as unanswered.
        }
    }

    /// <summary>Counts the commands that have waited for the timeout.</summary>
    public void Expire()
    {
        var now = clock.MonotonicClock;
        foreach (var (key, command) in _waiting)
        {
            if (now - command.Since >= timeout)
            {
                _waiting.Remove(key);
                Record(command, command.OpenAttempts > 0 ? Outcome.Unknown : Outcome.Failed, now);
            }
        }

        _isExpiryScheduled = false;
        ScheduleExpiry();
    }

    /// <summary>A server's own clients send the requests of its HTTP and etcd ports, which are counted there.</summary>
    private static bool IsOfServer(IActorRef client) => client.Path is
    {
        Name: ActorNames.Client or ActorNames.LocalClient,
        Parent.Name: "user",
        Address.System: PaxiSettings.SystemName,
    };

    private static Operation OperationOf(ReadOnlyMemory<byte> body, ReadMode mode, bool isStore)
    {
        if (body.IsEmpty)
        {
            return Operation.Opening;
        }

        return mode != ReadMode.Log || (isStore && IsStoreRead(body)) ? Operation.Read : Operation.Write;
    }

    private static bool IsStoreRead(ReadOnlyMemory<byte> body) => (KeyValueOperation)body.Span[0] switch
    {
        KeyValueOperation.Get or KeyValueOperation.History => true,
        KeyValueOperation.Transaction => KeyValueReader.OnlyReads(body.Span),
        _ when StoreRequest.IsOne(body.Span) => StoreBodies.ClaimsReadOnly(StoreRequest.CommandOf(body).Span),
        _ => SiblingsCodec.IsRead(body.Span),
    };

    /// <returns>Null if the result is only a step of the client, which its caller does not see.</returns>
    private static Outcome? OutcomeOf(Waiting command, CommandStatus status, ReadOnlySpan<byte> body) => status switch
    {
        CommandStatus.Done => command.Operation == Operation.Opening ? null : Outcome.Done,
        CommandStatus.SessionExpired or CommandStatus.AlreadyAnswered => null,
        CommandStatus.Invalid or CommandStatus.Refused when ReportsMissingFeature(body) => null,
        CommandStatus.Invalid => Outcome.Failed,
        CommandStatus.Refused when command.OpenAttempts <= 1 => Outcome.Failed,
        _ => Outcome.Unknown,
    };

    /// <summary>A client learns from these refusals to enable revisions, or to use per-object commands.</summary>
    private static bool ReportsMissingFeature(ReadOnlySpan<byte> reason) =>
        StoreRefusals.Read(Encoding.UTF8.GetString(reason), out _)
            is { Fault: StoreFault.NotBegun or StoreFault.NoOrder };

    private void Record(Waiting command, Outcome outcome, TimeSpan now) =>
        observer.Record(command.Operation == Operation.Read, outcome, now - command.Since);

    private void ScheduleExpiry()
    {
        if (!_isExpiryScheduled && _waiting.Count > 0)
        {
            _isExpiryScheduled = true;
            scheduleExpiry();
        }
    }

    internal sealed record ExpiryDue : INoSerializationVerificationNeeded
    {
        public static readonly ExpiryDue Instance = new();
    }

    /// <param name="OpenAttempts">The attempts that were not refused, and so may take effect.</param>
    private readonly record struct Waiting(TimeSpan Since, Operation Operation, int OpenAttempts);
}
