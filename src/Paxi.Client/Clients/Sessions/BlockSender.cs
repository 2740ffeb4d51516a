using System.Collections.Immutable;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>Collects commands of a session into a block, sends it as one request, and records the attempt.</summary>
internal sealed class BlockSender(ReadMode mode, ClientSettings settings, IRequestSink sink)
{
    /// <summary>The maximum size of a block. A larger command is sent in a block by itself.</summary>
    public const int MaxBytes = 512 << 10;

    /// <summary>The next block, in ascending order of sequence numbers.</summary>
    private readonly List<PendingCommand> _commands = [];

    /// <summary>Empty except during <see cref="Send"/>. It is kept to avoid an allocation.</summary>
    private readonly List<(long Sequence, ReadOnlyMemory<byte> Body)> _bodies = [];

    /// <summary>The total size of <see cref="_commands"/>.</summary>
    private long _bytes;

    /// <summary>The number of the next request. Numbers are never reused, even under a new session ID.</summary>
    public long NextRequest { get; private set; } = 1;

    public ImmutableArray<ReplicaId> Replicas { get; set; } = settings.Replicas;

    public bool IsEmpty => _commands.Count == 0;

    /// <summary>
    /// Whether an answer to this block shows that a replica is healthy. A stale replica refuses the long polls (held
    /// reads) of a watch, but answers its scans.
    /// </summary>
    public bool CanProbe => _commands[0].Lane != ClientLane.Held || HasHeldRead;

    /// <summary>The earliest deadline of the block's commands.</summary>
    public long Deadline { get; private set; } = long.MaxValue;

    public bool HasUrgent => _commands.Exists(static command => command.IsUrgent);

    private bool HasHeldRead => _commands.Exists(static command => command.IsHeld);

    public bool HasRoomFor(PendingCommand command)
    {
        if (IsEmpty)
        {
            return true;
        }

        // A request states one kind of state machine for all its commands.
        return command.Machine == _commands[0].Machine
            && _commands.Count < BatchReader.MaxCommandsPerBlock && _bytes + command.Body.Length <= MaxBytes;
    }

    public void Add(PendingCommand command)
    {
        _commands.Add(command);
        _bytes += command.Body.Length;
        Deadline = Math.Min(Deadline, command.Deadline);
    }

    /// <summary>Sends the block and empties it.</summary>
    /// <param name="session">The session's ID.</param>
    /// <param name="lowest">The session's lowest outstanding sequence number.</param>
    /// <param name="target">The index of the replica.</param>
    /// <param name="timeout">How long to wait for the reply, in addition to the time that a read may be held.</param>
    /// <param name="now">The current time in ticks.</param>
    /// <returns>When its unanswered commands become overdue.</returns>
    public long Send(ulong session, long lowest, int target, long timeout, long now)
    {
        var request = NextRequest++;
        var retryAt = now + timeout + (HasHeldRead ? WatchHold.MaxDuration.Ticks : 0);
        List<CommandTrace>? traces = null;
        foreach (var command in _commands)
        {
            if (command.Span is { } span && traces?.Count is not CommandTraces.MaxCommands)
            {
                (traces ??= []).Add(new CommandTrace(command.Sequence, span.TraceId, span.SpanId));
            }

            if (command.SentAttempts++ == 0)
            {
                (command.FirstLowest, command.AttemptsDiffer, command.SentAt) = (lowest, false, now);
                command.IsSpeculative = false;
            }
            else if (!command.IsOpening)
            {
                ClientTelemetry.CountResent(isOverdue: command.IsAwaited);
            }

            command.AttemptsDiffer |= command.FirstLowest != lowest;
            (command.Request, command.Target, command.RetryAt) = (request, target, retryAt);
            command.Attempt = AttemptState.Awaited;
            _bodies.Add((command.Sequence, command.Body));
        }

        var block = BatchWriter.Block(session, lowest, _bodies);
        var machine = _commands[0].Machine;
        _commands.Clear();
        _bodies.Clear();
        _bytes = 0;
        Deadline = long.MaxValue;
        var traced = traces is null ? null : new CommandTraces(session, traces);
        sink.Send(
            Replicas[target], new ClientRequests(session, request, mode, block) { Traces = traced, Machine = machine });
        return retryAt;
    }
}
