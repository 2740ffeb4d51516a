using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>Whether a replica answers.</summary>
public enum ReplicaState : byte
{
    /// <summary>Waits for the journal.</summary>
    Starting,

    /// <summary>Its roles take requests.</summary>
    Running,

    /// <summary>Its roles are going down.</summary>
    Stopping,

    /// <summary>Its roles are down, for a time or until told otherwise.</summary>
    Stopped,

    /// <summary>Its journal or its roles failed; it does not answer any more.</summary>
    Failed,
}

/// <summary>Asks a replica how it is; answered with <see cref="ReplicaStatus"/>.</summary>
public sealed record StatusRequest : IColdMessage
{
    public static readonly StatusRequest Instance = new();
}

/// <summary>How a replica is.</summary>
/// <param name="Id">Which replica.</param>
/// <param name="State">Whether it runs.</param>
/// <param name="Reason">Why it does not run; empty when it does.</param>
/// <param name="Roles">
/// In the order: links, journal, epochs, gateway, then the protocol's roles; without those that did not answer within a
/// second.
/// </param>
public sealed record ReplicaStatus(ReplicaId Id, ReplicaState State, string Reason, IReadOnlyList<RoleStatus> Roles)
    : IColdMessage
{
    /// <summary>The value of that name of that role, or null.</summary>
    public string? Find(string role, string name)
    {
        foreach (var status in Roles)
        {
            foreach (var (key, value) in status.Values)
            {
                if (status.Role == role && key == name)
                {
                    return value;
                }
            }
        }

        return null;
    }

    /// <summary>Null when the replica takes requests; else what is missing, in one line.</summary>
    /// <param name="needsLeader"><c>IProtocol.NeedsLeader</c>: then one that knows no leader serves nobody.</param>
    public string? WhyNotReady(bool needsLeader)
    {
        var leader = Find(KernelRoles.Gateway, "leader") ?? "none";
        return State == ReplicaState.Running && (leader != "none" || !needsLeader)
            ? null
            : $"{State.ToString().ToLowerInvariant()}, "
                + $"leader {leader}{(string.IsNullOrEmpty(Reason) ? "" : "; ")}{Reason}";
    }
}
