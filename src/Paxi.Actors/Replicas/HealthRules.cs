using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;
using Paxi.Core.Status;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Decides whether a replica whose roles run is unhealthy. The result becomes the <see cref="ReplicaStatus.Reason"/>,
/// from which <see cref="HealthProblem"/> reads it. It changes nothing in how requests are served.
/// </summary>
internal sealed class HealthRules(IProtocol protocol, ReplicaContext context, DiskWatch disk)
{
    /// <summary>The reason for a status that has none yet; null if the replica is healthy.</summary>
    public string? FindProblem(ReplicaStatus status) =>
        disk.CheckForStall() ?? FindDivergence(status) ?? FindMismatch(status) ?? FindMissingVote()
        ?? FindLostQuorum(status) ?? FindLag(status);

    /// <summary>A difference from a minority does not count, or one replica would make all others unhealthy.</summary>
    private static string? FindDivergence(ReplicaStatus status) =>
        status.Find(KernelRoles.Machine, MachineActor.Astray) is { } astray and not "no"
            ? $"the state machine may have diverged (rejected a command that others executed: {astray})"
            : status.Find(KernelRoles.Machine, MachineActor.Outvoted) == "yes"
                ? $"the state machine differs from that of {status.Find(KernelRoles.Machine, MachineActor.Differs)}"
                : null;

    private static string? FindLag(ReplicaStatus status) => Listed(status, LinksActor.Behind) is [var peer, ..]
        ? $"{HealthProblem.CatchingUp}: log entries that {peer} has executed"
        : null;

    private static string[] Listed(ReplicaStatus status, string key) =>
        status.Find(ReplicaHandle.LinksName, key)?.Split(' ') ?? [];

    /// <summary>This also applies to a joining replica, and to one that can commit some keys alone.</summary>
    private string? FindMismatch(ReplicaStatus status)
    {
        var mismatched = Listed(status, LinksActor.Mismatched);
        var advice = status.Find(ReplicaHandle.LinksName, LinksActor.Difference) is { } difference
            ? $", because {difference}. Restart it with their settings, or stop all replicas to change them"
            : ". Restart it with their settings, which their logs list";
        return 2 * mismatched.Length > context.Epoch.Members.Length
            ? $"different settings: {string.Join(", ", mismatched)} and this replica ignore each other{advice}"
            : null;
    }

    /// <summary>A new voter still copies during the joint epoch, and the change may be aborted.</summary>
    private string? FindMissingVote() =>
        (context.Epoch.IsJoint ? context.Epoch.Before : context.Epoch.Voters).Contains(context.Self)
            ? null
            : HealthProblem.NoVote;

    private string? FindLostQuorum(ReplicaStatus status)
    {
        if (!status.Roles.Any(static role => role.Role == ReplicaHandle.LinksName))
        {
            return $"{HealthProblem.NoQuorum}: the replica is too busy to process the messages of its peers";
        }

        // This stops a rollout even at a replica that can commit some keys alone.
        var (voters, mismatched) = (context.Epoch.Members, Listed(status, LinksActor.Mismatched));
        if (Listed(status, LinksActor.Awaited) is var awaited
            && 2 * (awaited.Length + mismatched.Length) > voters.Length)
        {
            return $"{HealthProblem.NoQuorum}: waiting for the first answer of {string.Join(", ", awaited)}";
        }

        var missing = Listed(status, LinksActor.Unavailable);
        return missing.Length == 0 || CanCommit([.. voters.Where(voter => !missing.Contains(voter.ToString()))])
            ? null
            : $"{HealthProblem.NoQuorum}: {string.Join(", ", missing)} cannot vote or cannot be reached";
    }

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
