using Paxi.Actors.Epochs;

namespace Paxi.TestKit.Simulation;

/// <summary>An operator changes the placement rules.</summary>
/// <param name="For">How long a refused change is requested again.</param>
internal sealed record PlacementEvent(TimeSpan At, TimeSpan For, Placement Placement) : FaultEvent(At, For)
{
    public override string Kind => FaultPlan.Placements;

    protected override string What => $"apply {string.Join(", ", Placement.Rules.Add(Placement.Default))}";
}
