using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Remoting.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>How an embedded replica enters its cluster.</summary>
/// <param name="Joins">See <see cref="PaxiOptions.Joins"/>.</param>
/// <param name="Discovered">The cluster that the seed nodes have led to, now or earlier; null for none.</param>
internal sealed record EmbeddedStart(bool Joins, ClusterInfo? Discovered = null)
{
    /// <summary>The nodes that are asked for the addresses of silent voters.</summary>
    public ImmutableArray<Address> Contacts { get; init; } = [];

    /// <summary>The replicas that a complete <c>paxi.address</c> would list.</summary>
    public ImmutableArray<ReplicaId> VotersWith(PaxiSettings settings) => Discovered?.Epoch switch
    {
        null => settings.Ids,
        var epoch when settings.Ids.All(epoch.Voters.Contains) => epoch.Voters,
        var epoch => [.. epoch.Voters.Union(settings.Ids).Union(IdSettings.ReadJoinWith(settings.Section)).Order()],
    };
}
