using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>The part of <see cref="IStartNetwork"/> that <see cref="BootstrapSearch"/> needs.</summary>
internal interface ISeedNetwork
{
    /// <summary>Asks the other nodes once.</summary>
    Task<SeedAnswer[]> AskAsync(CancellationToken cancellation);

    /// <summary>Sets what this node answers to the others; null to appear as a node without a replica.</summary>
    void Publish(ClusterInfo? own);

    /// <summary>Describes a replica other than these that has tried to reach this one; null if none has.</summary>
    string? FindCaller(IReadOnlyCollection<ReplicaAddress> expected);

    /// <summary>Records the starting nodes that this one waits for, so that two do not wait for each other.</summary>
    void Await(IEnumerable<Address> nodes) { }
}

/// <param name="Cluster">Null if no node has described one.</param>
/// <param name="Text">The node that has described it, or else what the nodes have answered.</param>
internal sealed record SearchResult(ClusterInfo? Cluster, string Text);

/// <summary>How a server or an application talks to other nodes before its replica starts.</summary>
internal interface IStartNetwork : ISeedNetwork
{
    /// <summary>For how many rounds of <see cref="BootstrapSearch"/> a running member may need to call.</summary>
    int ListeningRounds { get; }

    /// <summary>Asks the seed nodes once, and does not wait for those that are down.</summary>
    /// <param name="prefers">Any other answer is used only if there is no such one.</param>
    Task<SearchResult> FindClusterAsync(Func<ClusterInfo, bool> prefers, CancellationToken cancellation);

    /// <summary>Waits for a while until a replica with an epoch answers.</summary>
    /// <param name="isFirst">The first attempt is short, so that a wrong address is reported soon.</param>
    /// <exception cref="ConfigurationException">Waiting longer would not help.</exception>
    Task<SearchResult> WaitForClusterAsync(bool isFirst, CancellationToken cancellation);

    /// <inheritdoc cref="NodeProbe"/>
    Task<SeedAnswer> ProbeAsync(Address node, IdClaim? claim, CancellationToken cancellation);

    /// <summary>Withdraws what <see cref="ISeedNetwork.Publish"/> has set, because the node will join.</summary>
    Task EndSearchAsync();
}
