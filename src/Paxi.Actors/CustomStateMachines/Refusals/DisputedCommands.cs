using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>
/// Commands that this replica refused and another may have executed. Their sessions record them as invalid, also for
/// every retry, but the client gets <see cref="CommandStatus.Disputed"/> instead.
/// </summary>
internal sealed class DisputedCommands
{
    /// <summary>Only this many of the newest commands are remembered.</summary>
    private const int MaxCommands = 1 << 16;

    /// <summary>Longer than a client keeps retrying.</summary>
    private static readonly TimeSpan DisputeAllDuration = TimeSpan.FromMinutes(1);

    private readonly HashSet<(ulong Session, long Sequence)> _commands = [];
    private readonly Queue<(ulong Session, long Sequence)> _order = new();
    private TimeSpan? _disputesAllUntil;

    public void Add(ulong session, long sequence)
    {
        if (_commands.Add((session, sequence)))
        {
            _order.Enqueue((session, sequence));
        }

        if (_order.Count > MaxCommands)
        {
            _commands.Remove(_order.Dequeue());
        }
    }

    /// <summary>
    /// Treats every refused command as disputed for a while, because there was no room to check some of them.
    /// </summary>
    public void AddAll(TimeSpan now) => _disputesAllUntil = now + DisputeAllDuration;

    /// <summary>Returns the results with the disputed commands marked.</summary>
    public Executed MarkResults(Executed answers, IRoleHost host)
    {
        _disputesAllUntil = _disputesAllUntil is { } until && host.Now < until ? until : null;
        if (_commands.Count == 0 && _disputesAllUntil is null)
        {
            return answers;
        }

        var results = new ResultBlocks(answers.Blocks.Sum(static block => block.Count));
        foreach (var block in answers.Blocks)
        {
            results.Begin(block.Session);
            var reader = new WireReader(block.Results);
            for (var left = block.Count; left > 0; left--)
            {
                var (sequence, status, result) = (reader.VarInt(), (CommandStatus)reader.Byte(), reader.Bytes());
                var isDisputed = status == CommandStatus.Invalid
                    && (_disputesAllUntil is not null || _commands.Contains((block.Session, sequence)));
                results.Add(sequence, isDisputed ? CommandStatus.Disputed : status, result.Span);
            }
        }

        return answers with { Blocks = results.ToBlocks() };
    }
}
