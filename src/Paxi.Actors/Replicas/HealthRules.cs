using Paxi.Actors.Journal;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Decides whether a replica whose roles run is unhealthy. The result becomes the <see cref="ReplicaStatus.Reason"/>,
/// from which <see cref="StatusParser"/> reads it. It changes nothing in how requests are served.
/// </summary>
internal sealed class HealthRules(IProtocol protocol, ReplicaContext context, DiskWatch disk)
{
    /// <summary>The reason for a status that has none yet; null if the replica is healthy.</summary>
    public string? FindProblem(ParsedStatus status) =>
        disk.CheckForStall() ?? FindDivergence(status.Machine) ?? FindMismatch(status.Links) ?? FindMissingVote()
        ?? FindLostQuorum(status.Links) ?? FindLag(status.Links);

    private static string? FindDivergence(MachineStatus machine) => machine.RejectedCommand is { } command
        ? $"the state machine may have diverged (rejected a command that others executed: {command})"
        : null;

    private static string? FindLag(LinksStatus links) =>
        links.Ahead is [var peer, ..] ? $"{ReasonMarkers.CatchingUp}: log entries that {peer} has executed" : null;

    /// <summary>This also applies to a joining replica, and to one that can commit some keys alone.</summary>
    private string? FindMismatch(LinksStatus links)
    {
        var mismatched = links.Mismatched;
        var advice = links.Difference is { } difference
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
            : ReasonMarkers.NoVote;

    private string? FindLostQuorum(LinksStatus links)
    {
        if (!links.HasAnswered)
        {
            return $"{ReasonMarkers.NoQuorum}: the replica is too busy to process the messages of its peers";
        }

        // This stops a rollout even at a replica that can commit some keys alone.
        var voters = context.Epoch.Members;
        if (2 * (links.Awaited.Length + links.Mismatched.Length) > voters.Length)
        {
            return $"{ReasonMarkers.NoQuorum}: waiting for the first answer of {string.Join(", ", links.Awaited)}";
        }

        var missing = links.Unavailable;
        if (missing.IsEmpty)
        {
            return null;
        }

        // A zone that still serves its own keys must stay in the load balancer when another zone is lost.
        var quorums = new ClusterQuorums(protocol, context);
        HashSet<ReplicaId> available = [.. voters.Except(missing)];
        var reason = $"{ReasonMarkers.NoQuorum}: {string.Join(", ", missing)} cannot vote or cannot be reached";
        if (!quorums.CommitsSomeKeys(available, context.Self.Zone))
        {
            return reason;
        }

        // A phase-2 quorum commits only for keys that have an owner, which may be a peer that this replica forwards to.
        return available.IsSubsetOf(links.WithoutKeys) && !quorums.AcquiresSomeKeys(available)
            ? $"{reason}, and the remaining voters own no key"
            : null;
    }
}
