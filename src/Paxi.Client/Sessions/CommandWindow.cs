using Paxi.Actors.Clients;

namespace Paxi.Client.Sessions;

/// <summary>
/// The commands of a session that are in flight, in a ring indexed by sequence number. The window spans from the lowest
/// outstanding number to the next unused one, so one slow command blocks new ones once the window is full. The
/// replicas' session table has the same limit.
/// </summary>
/// <param name="limit">The maximum span of sequence numbers.</param>
internal sealed class CommandWindow(int limit)
{
    /// <summary>
    /// No command is added while the bodies in flight have this many bytes. All sessions of a client share a connection
    /// and the replicas' queues, so this bounds what a lease renewal can find ahead of itself.
    /// </summary>
    public const int MaxBytes = 8 << 20;

    private long _bytes;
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
        Active++;
        command.IsStalled = false;
        _bytes += command.WindowBytes = command.Body.Length;
    }

    /// <summary>The command in flight with that number, or null.</summary>
    public PendingCommand? Find(long sequence) =>
        sequence >= Lowest && sequence < Next ? _slots[Index(sequence)] : null;

    /// <summary>The commands with these numbers that are still in flight.</summary>
    public IEnumerable<PendingCommand> FindAll(List<long> sequences) => sequences.Select(Find).OfType<PendingCommand>();

    /// <summary>Notes that no reply to a command in flight is expected soon.</summary>
    public void MarkStalled(PendingCommand command)
    {
        Active -= command.IsStalled ? 0 : 1;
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
        Active -= command.IsStalled ? 0 : 1;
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
