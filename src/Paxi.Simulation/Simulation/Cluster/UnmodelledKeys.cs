using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The keys that clients write with commands that a history cannot represent, such as a <see cref="Put"/> with a lease.
/// From then on, the checks of answers must skip them, because a correct read would look like a phantom value.
/// </summary>
internal sealed class UnmodelledKeys
{
    private readonly Dictionary<string, long> _keys = [];
    private readonly Dictionary<KeyRange, long> _ranges = [];

    public bool IsEmpty => _keys.Count == 0 && _ranges.Count == 0;

    /// <param name="time">The time of the last event in the history before the command.</param>
    public void Add(Command command, long time)
    {
        switch (command)
        {
            case Put put:
                _keys.TryAdd(put.Key, time);
                break;
            case Add add:
                _keys.TryAdd(add.Key, time);
                break;
            case DeleteRange delete:
                _ranges.TryAdd(delete.Range, time);
                break;
            case EraseKeys { Offer: not null } erase:
                _ranges.TryAdd(erase.Range, time);
                break;
            case Conditional conditional:
                foreach (var operation in conditional.Then.Concat(conditional.Else))
                {
                    Add(operation, time);
                }

                break;
        }
    }

    public bool Affects(Operation operation) =>
        !IsEmpty && DecidedOrder.PartsOf(operation).Any(part => WasAddedBefore(part.Key, long.MaxValue));

    /// <summary>
    /// Ends the history of each key at its first such command. An operation that was in progress then gets an unknown
    /// outcome. A later transaction keeps its parts on other keys, because reads find what they wrote.
    /// </summary>
    public History RemoveFrom(History history) => new(
        from operation in history.Operations
        let parts = DecidedOrder.PartsOf(operation).Where(part => !WasAddedBefore(part.Key, operation.Start)).ToList()
        where parts.Count > 0
        let kept = operation.Kind == OperationKind.Transaction ? operation with { Parts = parts } : operation
        let wasInProgress = parts.Exists(part => WasAddedBefore(part.Key, operation.End ?? long.MaxValue))
        select wasInProgress ? kept with { Ok = null, End = null } : kept);

    private bool WasAddedBefore(string key, long time) => _keys.GetValueOrDefault(key, long.MaxValue) < time
        || _ranges.Any(range => range.Value < time && range.Key.Contains(KeyEncoding.GetBytes(key)));
}
