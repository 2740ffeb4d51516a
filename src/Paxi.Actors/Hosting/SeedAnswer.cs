using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;

namespace Paxi.Actors.Hosting;

/// <summary>What a starting replica has found at the address of another node.</summary>
internal enum SeedState
{
    /// <summary>It refuses connections.</summary>
    Down,
    Silent,

    /// <summary>Its port is open, but it gives no description.</summary>
    Listening,
    NoReplica,

    /// <summary>It has no data, and may become a founder of a new cluster.</summary>
    Empty,
    Starting,
    InCluster,
}

/// <summary>What another node has reported about its replica.</summary>
/// <param name="Cluster">Its description, if it is empty or in a cluster; otherwise null.</param>
internal sealed record SeedAnswer(Address Node, SeedState State, ClusterInfo? Cluster = null)
{
    /// <summary>Describes the answer more exactly than its state does.</summary>
    public string? Detail { get; init; }

    /// <summary>False for another member of an application's Akka.Cluster.</summary>
    public bool IsSeed { get; init; } = true;

    public ReplicaAddress? Replica => Cluster?.Find(Cluster.From);

    /// <param name="info">The node's description; null if it is unreadable.</param>
    public static SeedAnswer Of(Address node, ClusterInfo? info) => info switch
    {
        { Epoch: not null } => new(node, SeedState.InCluster, info),
        { InitialVoters: not null } => new(node, SeedState.Empty, info),
        _ => new(node, SeedState.Starting),
    };

    /// <summary>The latest description of the first cluster that answered; null if none did.</summary>
    public static ClusterInfo? Newest(IEnumerable<SeedAnswer> answers) => answers
        .Where(static answer => answer.State == SeedState.InCluster)
        .Select(static answer => answer.Cluster!).GroupBy(static info => info.Deployment)
        .FirstOrDefault()?.MaxBy(static info => info.Epoch?.Number);

    /// <summary>The cluster of <see cref="Newest"/>, or else what the seed nodes have answered.</summary>
    public static SearchResult ResultOf(SeedAnswer[] answers) => Newest(answers) is { } cluster
        ? new(cluster, $"the cluster at {cluster.Find(cluster.From)!.Remote}")
        : new(null, string.Join("; ", answers.Where(static answer => answer.IsSeed)));

    public bool IsReplica(ReplicaId id, ulong cluster) =>
        State == SeedState.InCluster && Cluster!.From == id && Cluster.Deployment == cluster;

    public override string ToString() => Detail ?? State switch
    {
        SeedState.Down => $"{Node} refuses connections",
        SeedState.Silent => $"{Node} does not answer (the system name and host must be spelled as on that node, "
            + "the system of a paxi server is named paxi, "
            + "and with access rules this replica needs the permission replicate)",
        SeedState.NoReplica => $"{Node} hosts no replica",
        SeedState.Empty => $"{Cluster!.From} at {Node} has no data",
        SeedState.Starting or SeedState.Listening => $"the replica at {Node} is starting",
        _ => $"{Node} hosts replica {Cluster?.From}",
    };
}
