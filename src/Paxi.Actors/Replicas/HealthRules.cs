using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Decides whether a replica whose roles run is unhealthy. The result becomes the <see cref="ReplicaStatus.Reason"/>,
/// from which every health check and <c>paxi status</c> read it. It changes nothing in how requests are served.
/// </summary>
internal sealed class HealthRules(IProtocol protocol, ReplicaContext context, DiskWatch disk)
{
    /// <summary>The reason for a status that has none yet; null if the replica is healthy.</summary>
    public string? FindProblem(ReplicaStatus status) =>
        disk.CheckForStall() ?? FindDivergence(status) ?? FindLostQuorum(status);

    /// <summary>A difference from a minority does not count, or one replica would make all others unhealthy.</summary>
    private static string? FindDivergence(ReplicaStatus status) =>
        status.Find(KernelRoles.Machine, MachineActor.Astray) is { } astray and not "no"
            ? $"the state machine may have diverged (rejected a command that others executed: {astray})"
            : status.Find(KernelRoles.Machine, MachineActor.Outvoted) == "yes"
                ? $"the state machine differs from that of {status.Find(KernelRoles.Machine, MachineActor.Differs)}"
                : null;

    private string? FindLostQuorum(ReplicaStatus status) =>
        status.Find(ReplicaHandle.LinksName, LinksActor.Unavailable)?.Split(' ') is { } missing
        && !CanCommit([.. context.Epoch.Members.Where(voter => !missing.Contains(voter.ToString()))])
            ? $"{ReplicaStatus.NoQuorum}: {string.Join(", ", missing)} cannot vote or cannot be reached"
            : null;

    /// <summary>
    /// Some keys are enough. A zone that still serves its own keys must stay in the load balancer when another is lost.
    /// </summary>
    private bool CanCommit(HashSet<ReplicaId> available)
    {
        var quorums = context.Quorums;
        var votes = quorums.SetOf(available);
        if (context.Epoch.Placement is not null)
        {
            return context.KeyQuorums.Groups.Any(group => group.Quorums.IsPhase2Quorum(votes));
        }

        var zone = context.Epoch.Members.Where(voter => voter.Zone == context.Self.Zone).ToList();
        return quorums.IsPhase2Quorum(votes)
            || (protocol.Promises.MovesObjects && 2 * zone.Count(available.Contains) > zone.Count)
            || (!context.Epoch.IsJoint && protocol.HasQuorum(quorums.Members, available, context.Settings));
    }
}
