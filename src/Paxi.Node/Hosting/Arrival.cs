using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>How a node that is started with <c>--join</c> comes into its deployment.</summary>
/// <param name="Epoch">The one that it was told; its journal may know a later one.</param>
/// <param name="Seeds">Where it looks for the cluster.</param>
/// <param name="Newcomers">For whom it asks for votes when it has none; itself among them.</param>
internal sealed record Arrival(Epoch Epoch, ImmutableArray<Address> Seeds, ImmutableArray<ReplicaId> Newcomers)
{
    /// <summary>The cluster ID that it was told, which <see cref="Epoch"/> does not carry; 0 for none.</summary>
    public ulong Cluster { get; init; }

    /// <summary>What a node without a file runs with; null for one that has a file.</summary>
    public ClusterInfo? Told { get; init; }

    /// <summary>Whether <see cref="Seeds"/> only add to those that the node would use without <c>--join</c>.</summary>
    public bool IsHint { get; init; }
}
