using Paxi.Actors.Commands;

namespace Paxi.TestKit.Checks;

/// <summary>
/// The dry runs of transactions whose slots have only their changes. No replica executes those commands again, so the
/// ledger takes their effects from here when their commit is first executed.
/// </summary>
internal sealed class TriedTransactions
{
    private readonly Dictionary<UInt128, List<(Batch Command, PendingEffect[] Effects)>> _attempts = [];

    /// <summary>A dry run may be repeated, and then replaces the earlier one.</summary>
    public void Add(UInt128 attempt, int position, Batch command, PendingEffect[] effects)
    {
        _attempts.TryAdd(attempt, []);
        var tried = _attempts[attempt];
        tried.RemoveRange(position, tried.Count - position);
        tried.Add((command, effects));
    }

    /// <summary>The attempt's transactions in order; none if its commit has the command.</summary>
    public List<(Batch Command, PendingEffect[] Effects)> Take(UInt128 attempt) =>
        _attempts.Remove(attempt, out var tried) ? tried : [];
}
