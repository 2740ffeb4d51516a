using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>The outcome of a search for a running cluster.</summary>
/// <param name="Cluster">Null if no node has described one.</param>
/// <param name="Text">The node that has described it, or else what the nodes have answered.</param>
internal sealed record SearchResult(ClusterInfo? Cluster, string Text);

/// <summary>How a server or an application talks to other nodes before its replica starts.</summary>
internal interface IStartNetwork
{
    /// <summary>The pause between two questions to the same node.</summary>
    static readonly TimeSpan Round = TimeSpan.FromMilliseconds(500);

    /// <summary>Asks each of the other nodes once.</summary>
    Task<SeedAnswer[]> AskAsync(CancellationToken cancellation);

    /// <summary>Sets what this node answers while it waits, and begins to listen.</summary>
    Task PublishAsync(ClusterInfo own);

    /// <summary>Asks the seed nodes once, and does not wait for those that are down.</summary>
    /// <param name="prefers">Any other answer is used only if there is no such one.</param>
    Task<SearchResult> FindClusterAsync(Func<ClusterInfo, bool> prefers, CancellationToken cancellation);

    /// <summary>Waits for a while until a replica with an epoch answers.</summary>
    /// <param name="isFirst">The first attempt is short, so that a wrong address is reported soon.</param>
    /// <exception cref="ConfigurationException">Waiting longer would not help.</exception>
    Task<SearchResult> WaitForClusterAsync(bool isFirst, CancellationToken cancellation);

    /// <inheritdoc cref="NodeProbe"/>
    Task<SeedAnswer> ProbeAsync(Address node, IdClaim? claim, CancellationToken cancellation);

    /// <summary>Stops listening, because the replica will need the ports and the actor's name.</summary>
    Task EndSearchAsync();
}
