namespace Paxi.Actors.Replicas;

/// <summary>
/// Replica placement: where a protocol with siblings stores its registers in an epoch (Dynamo, SOSP 2007, section 4.3).
/// </summary>
/// <param name="Copies">N: the number of owners of each register, if there are that many voters.</param>
/// <param name="Acknowledging">W: the number of replicas that have a write on disk before it is acknowledged.</param>
/// <param name="OwnersOf">Returns the owners of the named register. Call it only on the role's thread.</param>
public sealed record Spread(int Copies, int Acknowledging, Func<string, IReadOnlyCollection<ReplicaId>> OwnersOf);
