using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Membership;

namespace Paxi.Actors.Hosting;

/// <summary>
/// Continues the search for a cluster while an empty founder waits for a bootstrap request. Its replica talks only to
/// the other founders, so it would miss a cluster whose seed nodes were unreachable at its start. The members of that
/// cluster call it only if it has a voter's ID and address. Otherwise it must stop, before a request creates a second
/// cluster. It cannot join while it runs, because it has started with its own voters and settings.
/// </summary>
/// <param name="search">Finds the addresses that a server's seed nodes advertise; null in an application.</param>
internal sealed class FounderWatch(ReplicaAddress self, NodeSearch? search)
{
    /// <summary>A replacement removes the ID and adds it again, so one description without it proves nothing.</summary>
    private const int DescriptionsWithoutSelf = 2;

    private ImmutableArray<Address> _found = [];
    private bool _wasMember;
    private int _descriptions;

    /// <summary>Adds the seed nodes that have been found so far, and searches again for the next call.</summary>
    public IEnumerable<Address> WithSeeds(Address[] known)
    {
        search?.Invoke(known, address => ImmutableInterlocked.Update(
            ref _found, found => [.. found.Prepend(address).Distinct().Take(ClusterInfo.MaxReplicas)]));
        return known.Union(_found);
    }

    /// <param name="cluster">A description that has an epoch.</param>
    /// <exception cref="ConfigurationException">No member of that cluster will call this replica.</exception>
    public void OnCluster(ClusterInfo cluster)
    {
        _wasMember |= cluster.Epoch!.Members.Contains(self.Id) && self.Remote.Equals(cluster.Find(self.Id)?.Remote);
        if (!_wasMember && ++_descriptions >= DescriptionsWithoutSelf)
        {
            throw new ConfigurationException($"{self.Id} was waiting for a new cluster, but the node at "
                + $"{cluster.Find(cluster.From)!.Remote} is already in one; restart {self.Id} to join that cluster");
        }
    }
}
