using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>The identity and members of one Paxos group (see GroupMessages.cs).</summary>
/// <param name="Number">The prefix of the group's messages and journal keys.</param>
/// <param name="Log">The name of its log.</param>
/// <param name="Replicas">The members, in the order in which they campaign in the first election.</param>
internal sealed record GroupPlan(byte Number, string Log, ImmutableArray<ReplicaId> Replicas, QuorumSystem Quorums)
{
    /// <inheritdoc cref="Actors.Detector.DetectorOptions.ExtraElectionDelay"/>
    public TimeSpan ExtraElectionDelay { get; init; }
}
