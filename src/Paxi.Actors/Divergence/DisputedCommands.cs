using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.OwnMachines;

/// <summary>
/// Commands that this replica refused and another may have executed. Their sessions say "invalid", also to every later
/// copy; the client is told <see cref="CommandStatus.Disputed"/> instead.
/// </summary>
internal sealed class DisputedCommands
{
    /// <summary>The latest so many are remembered.</summary>
    private const int MostCommands = 1 << 16;

    /// <summary>Longer than a client sends copies.</summary>
    private static readonly TimeSpan AllFor = TimeSpan.FromMinutes(1);

    private readonly HashSet<(ulong Session, long Sequence)> _commands = [];
    private readonly Queue<(ulong Session, long Sequence)> _order = new();
    private TimeSpan? _allUntil;

    public void Add(ulong session, long sequence)
    {
        if (_commands.Add((session, sequence)))
        {
            _order.Enqueue((session, sequence));
        }

        if (_order.Count > MostCommands)
        {
            _commands.Remove(_order.Dequeue());
        }
    }

    /// <summary>There was no room to ask about some, so for a while any may be one.</summary>
    public void AddAll(TimeSpan now) => _allUntil = now + AllFor;

    /// <summary>The answers as they may leave.</summary>
    public Executed Mark(Executed answers, IRoleHost host)
    {
        _allUntil = _allUntil is { } until && host.Now < until ? until : null;
        if (_commands.Count == 0 && _allUntil is null)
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
                    && (_allUntil is not null || _commands.Contains((block.Session, sequence)));
                results.Add(sequence, isDisputed ? CommandStatus.Disputed : status, result.Span);
            }
        }

        return answers with { Blocks = results.ToBlocks() };
    }
}
