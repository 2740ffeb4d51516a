using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.TestKit.Histories;
using Paxi.TestKit.Simulation;

namespace Paxi.Simulation.Cluster;

/// <summary>
/// The keys that clients write with commands that a history cannot represent, such as a <see cref="Put"/> with a lease.
/// The checks of answers must skip them, because a correct read of one would look like a phantom value.
/// </summary>
internal sealed class UnmodelledKeys
{
    private readonly HashSet<string> _keys = [];
    private readonly HashSet<KeyRange> _ranges = [];

    public bool IsEmpty => _keys.Count == 0 && _ranges.Count == 0;

    public void Add(Command command)
    {
        switch (command)
        {
            case Put put:
                _keys.Add(put.Key);
                break;
            case DeleteRange delete:
                _ranges.Add(delete.Range);
                break;
            case Conditional conditional:
                foreach (var operation in conditional.Then.Concat(conditional.Else))
                {
                    Add(operation);
                }

                break;
        }
    }

    public bool Affects(Operation operation) => !IsEmpty && DecidedOrder.PartsOf(operation).Any(Contains);

    /// <summary>A transaction keeps its parts on other keys, because later reads find what they wrote.</summary>
    public History RemoveFrom(History history) => new(
        from operation in history.Operations
        let parts = DecidedOrder.PartsOf(operation).Where(part => !Contains(part)).ToList()
        where parts.Count > 0
        select operation.Kind == OperationKind.Transaction ? operation with { Parts = parts } : operation);

    private bool Contains(Operation part) =>
        _keys.Contains(part.Key) || _ranges.Any(range => range.Contains(KeyEncoding.GetBytes(part.Key)));
}
