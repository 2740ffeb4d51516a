namespace Paxi.Client.Sessions;

/// <summary>
/// The commands of a session that have no sequence number yet, in the order in which they will be sent. A cancelled
/// command stays in the queue for a while, because removing it from the middle would take linear time.
/// </summary>
internal sealed class CommandQueue(CommandLedger ledger)
{
    /// <summary>Cancelled commands are removed when they exceed both this number and half of the queue.</summary>
    private const int FewCancelled = 64;

    private Queue<PendingCommand> _commands = new();

    /// <summary>How many of <see cref="_commands"/> have ended.</summary>
    private int _cancelled;

    /// <summary>How many commands wait to be sent.</summary>
    public int Count => _commands.Count - _cancelled;

    /// <summary>The lane of the oldest command. The queue must not be empty.</summary>
    public ClientLane FirstLane => _commands.Peek().Lane;

    public void Enqueue(PendingCommand command) => _commands.Enqueue(command);

    /// <summary>Puts commands that must be sent again ahead of the others.</summary>
    public void Prepend(List<PendingCommand> commands) =>
        (_commands, _cancelled) = (new([.. commands, .. _commands.Where(static command => !command.HasEnded)]), 0);

    /// <summary>Moves commands into the window and the block, as long as they fit into both.</summary>
    public void MoveTo(CommandWindow window, BlockSender block)
    {
        while (_commands.TryPeek(out var command))
        {
            if (command.HasEnded)
            {
                _cancelled--;
            }
            else if (window.IsFull || !block.HasRoomFor(command))
            {
                return;
            }
            else
            {
                window.Add(command);
                block.Add(command);
            }

            _commands.Dequeue();
        }
    }

    /// <summary>Removes all commands from the queue and the ledger, and returns them in order.</summary>
    public List<PendingCommand> TakeAll()
    {
        List<PendingCommand> taken = [.. _commands.Where(static command => !command.HasEnded)];
        taken.ForEach(ledger.Remove);
        _commands.Clear();
        _cancelled = 0;
        return taken;
    }

    public long EarliestDeadline() => _commands.Count == 0 ? long.MaxValue : _commands.Min(static one => one.Deadline);

    /// <summary>Ends a command that is in this queue.</summary>
    public void Cancel(PendingCommand command)
    {
        ledger.Abandon(command, Cause.Cancelled);
        _cancelled++;
        if (_cancelled > FewCancelled && _cancelled > _commands.Count / 2)
        {
            Expire(static _ => false);
        }
    }

    /// <summary>Ends the matching commands as timed out, and removes the cancelled ones.</summary>
    public void Expire(Predicate<PendingCommand> isTooLate)
    {
        for (var left = _commands.Count; left > 0; left--)
        {
            var command = _commands.Dequeue();
            if (command.HasEnded)
            {
                _cancelled--;
            }
            else if (isTooLate(command))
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
        foreach (var command in _commands.Where(static command => !command.HasEnded))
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

        _commands.Clear();
        _cancelled = 0;
    }
}
