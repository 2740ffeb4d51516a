using System.Buffers;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.TestKit.Checks;

/// <summary>
/// What the store may choose, within bounds that the check enforces: the ID of a lease, when a lease expires, and how
/// far it compacts automatically. The model cannot predict these, so it asks a reference store.
/// </summary>
/// <param name="reference">A store that has executed the same commands as the model.</param>
internal sealed class StoreChoices(IStateMachine reference)
{
    private readonly WireWriter _command = new();

    public StoreStatus Status() => Ask<StoreStatus>(new GetStoreStatus());

    public IReadOnlyList<long> Leases() => Ask<LeasesResult>(new ListLeases()).Ids;

    /// <summary>
    /// The keys that were deleted from that revision on, in order, as far as the history has them.
    /// </summary>
    public List<string> ExpiredFrom(long revision) =>
    [
        .. Ask<ChangesResult>(
            new ReadChanges([KeyRange.All], Math.Max(revision, Status().OldestRevision)))
            .Changes.Select(static change => change.Key),
    ];

    private T Ask<T>(StoreCommand command)
        where T : StoreResult
    {
        var result = new ArrayBufferWriter<byte>();
        _command.Clear();
        KeyValueCodec.Write(command, _command);
        reference.Execute(_command.WrittenSpan, result);
        return (T)KeyValueCodec.ReadResult(command, result.WrittenMemory).Store!;
    }
}
