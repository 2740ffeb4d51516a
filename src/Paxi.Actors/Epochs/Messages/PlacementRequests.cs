using Akka.Actor;

namespace Paxi.Actors.Epochs;

// These messages stay in the process. Hyperion numbers types by the length of its allowlist, so a new control message
// would change the bytes of the existing ones.

/// <summary>Requests other placement rules for the same voters. The sender gets a <see cref="ChangeEnded"/>.</summary>
internal sealed record ChangePlacement(Placement Placement) : INoSerializationVerificationNeeded;

/// <summary>Asks a replica for its newest epoch. The answer is a <see cref="PlacementAnswer"/>.</summary>
internal sealed record PlacementRequest : INoSerializationVerificationNeeded
{
    public static readonly PlacementRequest Instance = new();
}

/// <summary>A complete epoch. Unlike an <see cref="EpochView"/>, it includes the placement.</summary>
internal sealed record PlacementAnswer(Epoch Epoch) : INoSerializationVerificationNeeded
{
    /// <summary>Whether the protocol stores floors. A caller that has not loaded it cannot tell otherwise.</summary>
    public bool StoresFloors { get; init; }

    /// <summary>Whether the protocol supports placement rules, for the same callers.</summary>
    public bool HasPlacementRules { get; init; }
}
