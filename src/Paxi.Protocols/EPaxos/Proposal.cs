using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.EPaxos;

/// <summary>What a coordinator has proposed in an instance. There is never another: the instance ends as this or as a no-op.</summary>
/// <param name="Clock">Above that of every proposal that the coordinator knew; orders a cycle.</param>
/// <param name="After">The dependencies that the coordinator knew: the paper's <c>initDep</c>.</param>
/// <param name="Journal">The id of the coordinator's journal; zero where the epoch names none.</param>
internal sealed record Proposal(Batch Batch, long Clock, Frontier After, ulong Journal)
{
    /// <summary>Both roles may make it; either's is as good.</summary>
    private Footprint? _footprint;

    public ulong Journal { get; } = Journal;

    /// <summary>About how many bytes it takes in a message.</summary>
    public int Size => 64 + Batch.Payload.Length + After.Size;

    /// <summary>The same on every replica, and in both directions.</summary>
    public bool Conflicts(Proposal other, IStateMachine machine) => FootprintBy(machine).Meets(other.FootprintBy(machine), machine);

    /// <summary>It is executed, and will hardly be compared again.</summary>
    public void DropFootprint() => _footprint = null;

    private Footprint FootprintBy(IStateMachine machine) => _footprint ??= new Footprint(Batch, machine);
}
