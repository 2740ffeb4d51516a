namespace Paxi.Actors.Clients;

/// <summary>
/// The commands of a session that have no sequence number yet. They are sent in order, except that small ones overtake
/// large ones for other keys while the window is congested. A cancelled command stays in the queue for a while, because
/// removing it from the middle would take linear time.
/// </summary>
/// <param name="mayReorder">Whether a small command may overtake regardless of keys.</param>
internal sealed class CommandQueue(CommandLedger ledger, bool mayReorder = false)
{
    /// <summary>Cancelled commands are removed when they exceed both this number and half of the queue.</summary>
    private const int FewCancelled = 64;

    /// <summary>The commands that wait for a congested window. They are older than all others.</summary>
    private readonly Queue<PendingCommand> _overtaken = new();

    /// <summary>How many of those have each key.</summary>
    private readonly Dictionary<string, int> _overtakenKeys = [];

    private readonly Queue<PendingCommand> _commands = new();

    /// <summary>How many commands in the two queues have ended.</summary>
    private int _cancelled;

    /// <summary>How many commands wait to be sent.</summary>
    public int Count => _overtaken.Count + _commands.Count - _cancelled;

    /// <summary>The lane of the oldest command. The queue must not be empty.</summary>
    public ClientLane FirstLane => (_overtaken.Count > 0 ? _overtaken : _commands).Peek().Lane;

    private IEnumerable<PendingCommand> All => _overtaken.Concat(_commands);

    public void Enqueue(PendingCommand command) => _commands.Enqueue(command);

    /// <summary>Puts commands that must be sent again ahead of the others.</summary>
    public void Prepend(List<PendingCommand> commands)
    {
        var others = RemoveAll();
        commands.ForEach(Enqueue);
        others.ForEach(Enqueue);
    }

    /// <summary>Moves commands into the window and the block, as long as they fit into both.</summary>
    public void MoveTo(CommandWindow window, BlockSender block, long now)
    {
        while (!window.IsFull)
        {
            var isCongested = window.IsCongested(now);
            var source = _overtaken.Count > 0 && !isCongested ? _overtaken : _commands;
            if (!source.TryPeek(out var command))
            {
                return;
            }

            if (command.HasEnded)
            {
                _cancelled--;
            }
            else if (isCongested && !MayOvertake(command))
            {
                // A command without a single key may conflict with any later one.
                if (!mayReorder && command.Key is null)
                {
                    return;
                }

                _overtaken.Enqueue(command);
                CountOvertaken(command, 1);
            }
            else if (window.HasRoomFor(command, now) && block.HasRoomFor(command))
            {
                window.Add(command);
                block.Add(command);
            }
            else
            {
                return;
            }

            source.Dequeue();
            if (source == _overtaken)
            {
                CountOvertaken(command, -1);
            }
        }
    }

    /// <summary>Removes all commands from the queue and the ledger, and returns them in order.</summary>
    public List<PendingCommand> TakeAll()
    {
        var taken = RemoveAll();
        taken.ForEach(ledger.Remove);
        return taken;
    }

    public long EarliestDeadline() => All.Min(static command => (long?)command.Deadline) ?? long.MaxValue;

    /// <summary>Ends a command that is in this queue.</summary>
    public void Cancel(PendingCommand command)
    {
        ledger.Abandon(command, Cause.Cancelled);
        _cancelled++;
        if (_cancelled > FewCancelled && _cancelled > Count)
        {
            Expire(static _ => false);
        }
    }

    /// <summary>Ends the matching commands as timed out, and removes the cancelled ones.</summary>
    public void Expire(Predicate<PendingCommand> isTooLate)
    {
        foreach (var command in RemoveAll())
        {
            if (isTooLate(command))
            {
                ledger.Abandon(command, Cause.TimedOut);
            }
            else
            {
                _commands.Enqueue(command);
            }
        }
    }

    /// <summary>Ends all commands.</summary>
    /// <param name="reason">Why they end.</param>
    /// <param name="isFullMessage">Whether the reason is the complete error for commands that were never sent.</param>
    public void EndAll(Cause reason, bool isFullMessage = false)
    {
        foreach (var command in RemoveAll())
        {
            if (isFullMessage && command.SentAttempts == 0)
            {
                ledger.End(command, Replies.Failed(reason.Text, reason.Kind));
            }
            else
            {
                ledger.Abandon(command, reason);
            }
        }
    }

    private bool MayOvertake(PendingCommand command) => CommandWindow.IsSmall(command.Body.Length)
        && (mayReorder || _overtaken.Count == 0 || (command.Key is { } key && !_overtakenKeys.ContainsKey(key)));

    private void CountOvertaken(PendingCommand command, int change)
    {
        if (command.Key is not { } key)
        {
            return;
        }

        _overtakenKeys.Remove(key, out var count);
        if (count + change > 0)
        {
            _overtakenKeys.Add(key, count + change);
        }
    }

    /// <summary>Empties the queue, and returns the commands that have not ended, in order.</summary>
    private List<PendingCommand> RemoveAll()
    {
        List<PendingCommand> waiting = [.. All.Where(static command => !command.HasEnded)];
        _overtaken.Clear();
        _overtakenKeys.Clear();
        _commands.Clear();
        _cancelled = 0;
        return waiting;
    }
}
