namespace Paxi.Processes.Tests.Robustness;

/// <summary>Which packets of a replica are lost.</summary>
internal enum Isolation
{
    /// <summary>Those to and from other replicas.</summary>
    Peers,

    /// <summary>Those from other replicas.</summary>
    Inbound,

    /// <summary>Those to other replicas.</summary>
    Outbound,

    /// <summary>All, including those of clients.</summary>
    Total,
}

/// <summary>One replica is cut off from all others.</summary>
internal sealed class Partition(string id, Isolation isolation)
    : NetworkFault($"isolate {id} ({isolation.ToString().ToLowerInvariant()})", NodeState.Isolated, id)
{
    public override bool Drops(string from, string to) => isolation switch
    {
        not Isolation.Total when from == Router.Clients || to == Router.Clients => false,
        Isolation.Inbound => to == Ids[0],
        Isolation.Outbound => from == Ids[0],
        _ => from == Ids[0] || to == Ids[0],
    };

    protected override string Injection(Replica replica) => $"/partition?ids={Ids[0]}";
}
