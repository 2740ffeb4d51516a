using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>The lifecycle state of a replica.</summary>
public enum ReplicaState : byte
{
    /// <summary>The replica waits for its journal.</summary>
    Starting,

    /// <summary>The replica's roles accept requests.</summary>
    Running,

    /// <summary>The replica's roles are stopping.</summary>
    Stopping,

    /// <summary>The replica's roles are stopped, temporarily or until they are started again.</summary>
    Stopped,

    /// <summary>The replica's journal or roles have failed, and it no longer answers.</summary>
    Failed,
}

/// <summary>Asks a replica for its status. The answer is a <see cref="ReplicaStatus"/>.</summary>
internal sealed record StatusRequest : IControlMessage
{
    public static readonly StatusRequest Instance = new();
}

/// <summary>The status of a replica and its roles.</summary>
/// <param name="Id">The ID of the replica.</param>
/// <param name="State">Whether the replica is running.</param>
/// <param name="Reason">Why the replica is not running, or runs but is unhealthy; otherwise an empty string.</param>
/// <param name="Roles">
/// The status of links, journal, epochs, gateway and then the protocol's roles. Roles that did not answer within a
/// second are left out.
/// </param>
public sealed record ReplicaStatus(ReplicaId Id, ReplicaState State, string Reason, IReadOnlyList<RoleStatus> Roles)
    : IControlMessage
{
    /// <summary>The value of a role's status key, or null if there is none.</summary>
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

    /// <summary>Returns null if the replica is healthy, and otherwise the reason in one line.</summary>
    /// <param name="needsLeader">
    /// The protocol's <c>IProtocol.NeedsLeader</c>. If true, a replica that knows no leader is not ready.
    /// </param>
    public string? WhyNotReady(bool needsLeader) => Parse().FindProblem(needsLeader)?.Message;

    /// <summary>The result is not cached, because a new field would change this message on the wire.</summary>
    internal ParsedStatus Parse() => StatusParser.Parse(this);
}
