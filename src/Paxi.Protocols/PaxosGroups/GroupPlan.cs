using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.PaxosGroups;

/// <summary>What tells one group from the others.</summary>
/// <param name="Number">Stands before its messages and its keys in the journal.</param>
/// <param name="Log">The name of its log.</param>
/// <param name="Replicas">In the order in which they stand for the first election.</param>
internal sealed record GroupPlan(byte Number, string Log, ImmutableArray<ReplicaId> Replicas, QuorumSystem Quorums)
{
    /// <inheritdoc cref="Actors.Detector.DetectorOptions.Deference"/>
    public TimeSpan Deference { get; init; }
}
