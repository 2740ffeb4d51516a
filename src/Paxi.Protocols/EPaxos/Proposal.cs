using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.EPaxos;

/// <summary>The only proposal of an instance, which commits either it or a no-op (see EPaxosMessages.cs).</summary>
/// <param name="Clock">A Lamport clock, above all that the coordinator knew. It orders dependency cycles.</param>
/// <param name="After">The dependencies that the coordinator knew: the paper's <c>initDep</c>.</param>
/// <param name="Journal">The ID of the coordinator's journal; zero if the epoch lists none.</param>
internal sealed record Proposal(Batch Batch, long Clock, Frontier After, ulong Journal)
{
    /// <summary>A cache that both roles may fill without a lock, because they compute the same value.</summary>
    private Footprint? _footprint;

    public ulong Journal { get; } = Journal;

    /// <summary>The approximate encoded size in bytes.</summary>
    public int Size => 64 + Batch.Payload.Length + After.Size;

    /// <summary>Whether two proposals conflict. The result is symmetric, and equal on all replicas.</summary>
    public bool Conflicts(Proposal other, IStateMachine machine) => FootprintBy(machine).ConflictsWith(other.FootprintBy(machine), machine);

    /// <summary>Frees the cache after execution, when the proposal is rarely compared again.</summary>
    public void DropFootprint() => _footprint = null;

    private Footprint FootprintBy(IStateMachine machine) => _footprint ??= new Footprint(Batch, machine);
}
