using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Translates plain commands into the <see cref="Conditional"/>s that protocols without a total order accept, and
/// translates the replies back. The history therefore has the form that all other checks expect.
/// </summary>
internal static class AsConditionals
{
    /// <summary>Null for a transaction that names a key twice, which a conditional may not write twice.</summary>
    public static Conditional? Of(Command command) => command switch
    {
        Get get => new Conditional([], [new Scan(KeyRange.Of(get.Key))], []) { Mode = get.Mode },
        Set set => new Conditional([], [new Put(set.Key, set.Value) { WantsPrevious = true }], []),
        Delete delete => new Conditional(
            [Condition.Present(delete.Key)], [new DeleteRange(KeyRange.Of(delete.Key)) { WantsPrevious = true }], []),
        CompareAndSet swap => new Conditional(
            [swap.Expected is { } value ? Condition.Holds(swap.Key, value) : Condition.Absent(swap.Key)],
            [new Put(swap.Key, swap.Value) { WantsPrevious = true }],
            [new Scan(KeyRange.Of(swap.Key))]),
        Transact all when all.Commands.DistinctBy(static part => part.Key).Count() == all.Commands.Count =>
            new Conditional([], [.. all.Commands.Select(static part => Of(part)!)], []),
        _ => null,
    };

    /// <summary>The reply that the original command would have received.</summary>
    public static Reply Back(Command command, Reply reply) => reply.Store is not ConditionalResult result ? reply
        : command is Transact all
        ? reply with
        {
            Parts = [.. all.Commands.Select((part, index) => Back(part, reply with { Store = result.Results[index] }))],
        }
        : reply with { Value = Found(result)?.Value, Swapped = command is CompareAndSet && result.Succeeded };

    private static StoreEntry? Found(ConditionalResult result) => result.Results switch
    {
        [PutResult put] => put.Previous,
        [ScanResult { Entries: [var entry] }] => entry,
        [DeleteResult { Previous: [var entry] }] => entry,
        _ => null,
    };
}
