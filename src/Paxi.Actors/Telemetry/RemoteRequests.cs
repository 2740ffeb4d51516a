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
/// Times the commands that clients send to one gateway, or that reach none, from their first arrival until their
/// result. A refusal does not end a command, because its client retries it. A command without a result is counted when
/// the timeout has passed, unless its client has probably gone on to another replica (<see cref="HasMoved"/>).
/// Commands that wait when an epoch ends are not counted, because their clients send them to the next gateway.
/// </summary>
/// <remarks>It affects no decision. It allocates only when more commands wait than ever before.</remarks>
/// <param name="scheduleExpiry">Causes one later call of <see cref="Expire"/>.</param>
internal sealed class RemoteRequests(
    ReplicaId self, IRequestObserver observer, TimeSpan timeout, ITimeProvider clock, Action scheduleExpiry)
{
    /// <summary>While this many commands wait, further ones are not counted.</summary>
    public const int MaxCommands = 1 << 16;

    public static readonly TimeSpan ExpiryInterval = TimeSpan.FromSeconds(1);

    /// <summary>For this time after a hint, commands may arrive that the client sent before it got the hint.</summary>
    private static readonly TimeSpan s_hintDelay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(ulong Session, long Sequence), Waiting> _waiting = [];

    /// <summary>When each session was last told that another replica leads.</summary>
    private readonly Dictionary<ulong, TimeSpan> _hints = [];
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

    /// <summary>What the attempts of a command show about where its client waits for the result.</summary>
    private enum Presence : byte
    {
        /// <summary>
        /// An opening or a dropped command has arrived once. The client tries the replicas in turn, and comes back only
        /// if no other one serves it.
        /// </summary>
        Tries,

        /// <summary>The client waits here, unless it gets a hint to another replica.</summary>
        Waits,

        /// <summary>The client has repeated the command here despite a hint.</summary>
        Stays,
    }

    /// <summary>Starts timing a well-formed block that comes directly from its client, and has no long polls.</summary>
    /// <param name="isStore">False for the commands of a custom state machine.</param>
    public void Begin(Batch block, ReadMode mode, bool isStore, IActorRef client) =>
        Add(block, mode, isStore, client, isDropped: false);

    /// <summary>Starts timing a request that reaches no gateway. Its block may be malformed.</summary>
    /// <param name="isRefused">Whether the client is told that this attempt had no effect.</param>
    public void Drop(ClientRequests requests, IActorRef client, bool isRefused)
    {
        // These include the long polls of watches, and the pings with which a client finds out whether a replica is up.
        if (requests.Mode == ReadMode.Any)
        {
            return;
        }

        if (!observer.IsEnabled || !BatchReader.TryValidate(requests.Block, out _))
        {
            return;
        }

        Add(requests.Block, requests.Mode, requests.Machine == MachineKind.Store, client, isDropped: true);
        if (isRefused)
        {
            Refuse(requests.Block);
        }
    }

    /// <summary>Leaves the waiting commands uncounted, because a gateway gets their next attempts.</summary>
    public void Clear() => _waiting.Clear();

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
        if (_waiting.Count == 0)
        {
            return;
        }

        var now = clock.MonotonicClock;
        if (NamesOtherLeader(reply) && _hints.Count < MaxCommands)
        {
            _hints[reply.Session] = now;
        }

        if (reply is not ClientReplies replies)
        {
            return;
        }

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
            if (now - command.Since < timeout)
            {
                continue;
            }

            _waiting.Remove(key);
            if (!HasMoved(key.Session, command))
            {
                Record(command, command.OpenAttempts > 0 ? Outcome.Unknown : Outcome.Failed, now);
            }
        }

        foreach (var (session, hintedAt) in _hints)
        {
            if (now - hintedAt >= timeout + s_hintDelay)
            {
                _hints.Remove(session);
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
        CommandStatus.Invalid or CommandStatus.Refused when IsHandledByClient(body) => null,
        CommandStatus.Invalid => Outcome.Failed,
        CommandStatus.Refused when command.OpenAttempts <= 1 => Outcome.Failed,
        _ => Outcome.Unknown,
    };

    private static bool IsHandledByClient(ReadOnlySpan<byte> reason) =>
        StoreRefusals.Read(Encoding.UTF8.GetString(reason), out var line)?.Fault switch
        {
            // The client learns from these to enable revisions, or to use per-object commands.
            StoreFault.NotBegun or StoreFault.NoOrder => true,

            // The client repeats the first put of a lease with the revision that the refusal reports.
            StoreFault.NoSuchLease => line == FirstPutGuard.KeyMayHaveChanged,
            _ => false,
        };

    private void Add(Batch block, ReadMode mode, bool isStore, IActorRef client, bool isDropped)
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
            if (isRetry)
            {
                var presence = command.Presence == Presence.Stays || _hints.ContainsKey(reader.Session)
                    ? Presence.Stays
                    : Presence.Waits;
                command = command with { OpenAttempts = command.OpenAttempts + 1, Presence = presence };
            }
            else
            {
                var operation = OperationOf(reader.Body, mode, isStore);
                var presence = isDropped || operation == Operation.Opening ? Presence.Tries : Presence.Waits;
                command = new Waiting(now, operation, presence, OpenAttempts: 1);
            }
        }

        ScheduleExpiry();
    }

    /// <summary>A notice has no results, and names no leader.</summary>
    private bool NamesOtherLeader(IClientReply reply) => reply switch
    {
        ClientReplies { Count: > 0 } replies => replies.Leader != self,
        ClientRefusal { Leader: { } leader } => leader != self,
        _ => false,
    };

    /// <summary>
    /// Whether another replica may have given the client its result. After a client has followed a hint, the leader
    /// answers it directly, even for the commands that this replica has forwarded.
    /// </summary>
    private bool HasMoved(ulong session, Waiting command) => command.Presence switch
    {
        Presence.Tries => true,
        Presence.Waits => _hints.TryGetValue(session, out var hintedAt) && command.Since <= hintedAt + s_hintDelay,
        _ => false,
    };

    private void Record(Waiting command, Outcome outcome, TimeSpan now) =>
        observer.Record(command.Operation == Operation.Read, outcome, now - command.Since);

    private void ScheduleExpiry()
    {
        if (!_isExpiryScheduled && _waiting.Count + _hints.Count > 0)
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
    private readonly record struct Waiting(TimeSpan Since, Operation Operation, Presence Presence, int OpenAttempts);
}
