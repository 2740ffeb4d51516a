using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>The information with which a node that is started with <c>--join</c> enters its cluster.</summary>
/// <param name="Epoch">The membership configuration that it received. Its journal may have a later one.</param>
/// <param name="Seeds">The addresses at which it looks for the cluster.</param>
/// <param name="Newcomers">The replicas, including itself, that it asks to add as voters if it is not one.</param>
internal sealed record JoinPlan(Epoch Epoch, ImmutableArray<Address> Seeds, ImmutableArray<ReplicaId> Newcomers)
{
    /// <summary>The cluster ID that it received, which <see cref="Epoch"/> does not carry; 0 for none.</summary>
    public ulong Cluster { get; init; }

    /// <summary>The configuration that a node without a file received; null for a node with a file.</summary>
    public ClusterInfo? Discovered { get; init; }

    /// <summary>Whether <see cref="Seeds"/> only add to those that the node would use without <c>--join</c>.</summary>
    public bool IsHint { get; init; }
}
