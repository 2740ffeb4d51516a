using Akka.Actor;
using Paxi.Remoting.Discovery;

namespace Paxi.Actors.Hosting;

internal enum SeedState
{
    Down,
    Silent,
    NoReplica,
    Starting,
    InCluster,
}

/// <summary>What another node has reported about its replica.</summary>
/// <param name="Cluster">Null unless the state is <see cref="SeedState.InCluster"/>.</param>
internal sealed record SeedAnswer(Address Node, SeedState State, ClusterInfo? Cluster = null)
{
    /// <summary>Describes the answer more exactly than its state does.</summary>
    public string? Detail { get; init; }

    public bool MayHaveData => State is SeedState.Silent or SeedState.Starting;

    /// <summary>The latest description of the first cluster that answered; null if none did.</summary>
    public static ClusterInfo? Newest(IEnumerable<SeedAnswer> answers) => answers
        .Select(static answer => answer.Cluster).OfType<ClusterInfo>().GroupBy(static info => info.Deployment)
        .FirstOrDefault()?.MaxBy(static info => info.Epoch?.Number);

    public override string ToString() => Detail ?? State switch
    {
        SeedState.Down => $"{Node} refuses connections",
        SeedState.Silent => $"{Node} does not answer (the system name and host must be spelled as on that node, "
            + "the system of a paxi server is named paxi, "
            + "and with access rules this replica needs the permission replicate)",
        SeedState.NoReplica => $"{Node} hosts no replica",
        SeedState.Starting => $"the replica at {Node} is starting",
        _ => $"{Node} hosts replica {Cluster?.From}",
    };
}
