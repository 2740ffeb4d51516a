namespace Paxi.Actors.Replicas;

/// <summary>Where a protocol with siblings keeps its registers in an epoch (Dynamo, SOSP 2007, section 4.3).</summary>
/// <param name="Copies">N: owners of each register, where there are so many voters.</param>
/// <param name="Acknowledging">W: replicas that have a write on disk before its client is told so.</param>
/// <param name="OwnersOf">The owners of a register, by its name; to be called on the role's thread only.</param>
public sealed record Spread(int Copies, int Acknowledging, Func<string, IReadOnlyCollection<ReplicaId>> OwnersOf);
