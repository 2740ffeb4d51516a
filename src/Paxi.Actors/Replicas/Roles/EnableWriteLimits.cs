using Akka.Actor;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Makes the gateway ask the voters once for the feature level of write limits. The sender repeats it until it gets
/// <see cref="WriteLimitsDecided"/>, because a new epoch replaces the gateway.
/// </summary>
/// <param name="GivesUp">Makes the gateway stop asking, and answer in any case.</param>
internal sealed record EnableWriteLimits(bool GivesUp) : IAdmissionMessage, INoSerializationVerificationNeeded;

/// <param name="Obstacle">Null if the level is enabled, or if the replica has no use for it.</param>
internal sealed record WriteLimitsDecided(string? Obstacle) : INoSerializationVerificationNeeded;
