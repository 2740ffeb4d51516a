using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// The commands of a session that are in flight, in a ring indexed by sequence number. The window spans from the lowest
/// outstanding number to the next unused one, so one slow command blocks new ones once the window is full. The
/// replicas' session table has the same limit.
/// </summary>
/// <param name="limit">The maximum span of sequence numbers.</param>
/// <param name="retryInterval">The timeout of the <see cref="CongestionWindow"/>, which limits the bytes.</param>
internal sealed class CommandWindow(int limit, TimeSpan retryInterval)
{
    /// <summary>No command is added while the bodies in flight, including stalled ones, have this many bytes.</summary>
    public const int MaxBytes = CongestionWindow.MaxBytes;

    /// <summary>
    /// Small commands may have this much in flight despite congestion. It is below every limit, so they cannot starve
    /// the large ones.
    /// </summary>
    private const int SmallReserveBytes = CongestionWindow.MinBytes / 2;

    private const int SmallCommandBytes = 4 << 10;

    private readonly CongestionWindow _congestion = new(retryInterval);
    private long _bytes;

    // The sizes of the commands that are neither stalled (no reply is expected soon) nor held (long polls), and of the
    // small ones among them.
    private long _activeBytes;
    private long _smallBytes;
    private PendingCommand?[] _slots = new PendingCommand?[Math.Min(64, Capacity(limit))];

    /// <summary>The lowest outstanding number. All commands below it were answered or given up.</summary>
    public long Lowest { get; private set; } = 1;

    /// <summary>The number that the next command gets.</summary>
    public long Next { get; private set; } = 1;

    public int Count { get; private set; }

    /// <summary>How many of the commands are not stalled.</summary>
    public int Active { get; private set; }

    /// <summary>How many more commands fit.</summary>
    public long Room => limit - (Next - Lowest);

    public bool IsFull => Room <= 0 || _bytes >= MaxBytes;

    /// <summary>
    /// The oldest command if it holds up the window, and otherwise null. That is the case if no number is left, and
    /// either that command lacks a quorum or at most an eighth of the window is still in flight.
    /// </summary>
    public PendingCommand? Blocker => Room <= 0 && Find(Lowest) is { } oldest
        && (Count <= limit / 8 || oldest.LastError?.Kind == FailureKind.NoQuorum) ? oldest : null;

    /// <summary>The commands in ascending order. The current one may be removed during the enumeration.</summary>
    public IEnumerable<PendingCommand> InFlight
    {
        get
        {
            for (var sequence = Lowest; sequence < Next; sequence++)
            {
                if (Find(sequence) is { } command)
                {
                    yield return command;
                }
            }
        }
    }

    public static bool IsSmall(int bytes) => bytes < SmallCommandBytes;

    /// <summary>Whether the commands in flight already take as long as other clients should wait.</summary>
    public bool IsCongested(long now) => _activeBytes >= _congestion.LimitAt(now);

    public bool HasRoomFor(PendingCommand command, long now) =>
        !IsFull && (!IsCongested(now) || (IsSmall(command.Body.Length) && _smallBytes < SmallReserveBytes));

    /// <summary>Adapts the limit to the latency of a result.</summary>
    public void OnResult(PendingCommand command, long now)
    {
        // These commands wait for a change, a quorum or a connection, and not behind other bytes.
        if (command is { IsHeld: false, IsStalled: false, IsOpening: false })
        {
            _congestion.OnAnswered(command.WindowBytes, command.BytesInFlight, now - command.SentAt, now);
        }
    }

    /// <summary>Gives the command the next number.</summary>
    public void Add(PendingCommand command)
    {
        if (IsFull)
        {
            throw new InvalidOperationException("the window is full");
        }

        if (Next - Lowest == _slots.Length)
        {
            Grow();
        }

        command.Sequence = Next;
        _slots[Index(Next)] = command;
        Next++;
        Count++;
        command.IsStalled = false;
        _bytes += command.WindowBytes = command.Body.Length;
        CountActive(command, 1);
        command.BytesInFlight = _activeBytes;
    }

    /// <summary>The command in flight with that number, or null.</summary>
    public PendingCommand? Find(long sequence) =>
        sequence >= Lowest && sequence < Next ? _slots[Index(sequence)] : null;

    /// <summary>The commands with these numbers that are still in flight.</summary>
    public IEnumerable<PendingCommand> FindAll(List<long> sequences) => sequences.Select(Find).OfType<PendingCommand>();

    /// <summary>Notes that no reply to a command in flight is expected soon.</summary>
    public void MarkStalled(PendingCommand command)
    {
        CountActive(command, -1);
        command.IsStalled = true;
    }

    /// <summary>Removes a command, and advances the lowest number to the oldest command still in flight.</summary>
    public void Remove(PendingCommand command)
    {
        if (!ReferenceEquals(Find(command.Sequence), command))
        {
            throw new InvalidOperationException($"command {command.Sequence} is not in flight");
        }

        _slots[Index(command.Sequence)] = null;
        Count--;
        CountActive(command, -1);
        _bytes -= command.WindowBytes;
        while (Lowest < Next && _slots[Index(Lowest)] is null)
        {
            Lowest++;
        }
    }

    /// <summary>Restarts the numbers at 1.</summary>
    public void Reset()
    {
        if (Count > 0)
        {
            throw new InvalidOperationException($"numbers restart only in an empty window, but {Count} are in flight");
        }

        (Lowest, Next) = (1, 1);
    }

    private static int Capacity(int limit) => (int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)limit);

    private int Index(long sequence) => (int)(sequence & (_slots.Length - 1));

    private void CountActive(PendingCommand command, int sign)
    {
        if (!command.IsStalled)
        {
            // A held read waits at its replica, and occupies no link.
            var bytes = command.IsHeld ? 0 : command.WindowBytes;
            Active += sign;
            _activeBytes += sign * bytes;
            _smallBytes += IsSmall(bytes) ? sign * bytes : 0;
        }
    }

    private void Grow()
    {
        var old = _slots;
        _slots = new PendingCommand?[old.Length * 2];
        for (var sequence = Lowest; sequence < Next; sequence++)
        {
            _slots[Index(sequence)] = old[(int)(sequence & (old.Length - 1))];
        }
    }
}
