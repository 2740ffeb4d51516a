using Paxi.Actors.Replicas;
using Paxi.Node.Common;

namespace Paxi.Node.Diagnosis;

internal enum Severity
{
    Healthy,

    /// <summary>The cluster needs attention, but is not known to refuse requests.</summary>
    Warning,

    /// <summary>Requests fail.</summary>
    Critical,
}

/// <summary>The most serious problem of a cluster, for <c>status --check</c> and the live page.</summary>
/// <param name="Advice">The next step; empty if there is nothing to do.</param>
internal sealed record ClusterVerdict(Severity Severity, string Title, string Cause, string Advice)
{
    private const string Restart = "Restart or reconnect the missing voters.";
    private const string CheckNetwork = "Check the network.";
    private const string CheckLink = "Check the network between them.";

    public string Line => $"{Title}: {Cause}. {Advice}".TrimEnd();

    /// <summary>Whether the advice is to restore contact with voters, which an injected fault may prevent.</summary>
    public bool AdvisesReconnecting => Advice is Restart or CheckNetwork or CheckLink;

    /// <summary>A second process with a replica's ID is named beside any other problem, which it may explain.</summary>
    public static ClusterVerdict Of(ClusterStatus status, QuorumCheck quorum)
    {
        var verdict = OfMissingCluster(status) ?? OfService(status, quorum);

        // Of two processes with one ID, each reports the other as the duplicate, so prefer the reports of ready
        // ones.
        var ready = status.Replicas.Where(static line => line.Health is null).ToList();
        var duplicates = (ready.Count > 0 ? ready : [.. status.Replicas])
            .SelectMany(static line => line.Parsed.Links.Duplicates)
            .Select(static one => ValueText.Escape($"{one.Id} runs at {one.Address ?? "an unknown address"}"))
            .Distinct().ToList();
        var cause = $"second process with the ID {string.Join(", and one with the ID ", duplicates)}";
        return duplicates.Count == 0 ? verdict
            : verdict.Severity == Severity.Healthy
                ? new(Severity.Warning, "Duplicate replica", $"a {cause}",
                    "Stop it, and disable its service. If its /health passes, check DNS first: it may be the voter.")
            : verdict with { Cause = $"{verdict.Cause}. A {cause}" };
    }

    /// <summary>Null unless replicas wait for their bootstrap, and none that answers belongs to a cluster.</summary>
    private static ClusterVerdict? OfMissingCluster(ClusterStatus status)
    {
        var waiting = status.Replicas.Where(static line => line.AwaitsCluster).Select(static line => line.Id).ToArray();
        if (waiting.Length == 0 || status.Replicas.Any(
            static line => line.Epoch.ClusterId is not null || line.Parsed.State == ReplicaState.Running))
        {
            return null;
        }

        var silent = string.Join(", ", status.Replicas.Where(static line => line.Status is null)
            .Select(static line => line.Id));
        var cause = $"{string.Join(", ", waiting)} {(waiting.Length == 1 ? "has" : "have")} no data"
            + (silent.Length == 0 ? "" : $"; no response from {silent}");
        return new(Severity.Critical, "Waiting for a cluster", cause,
            "To create a new cluster, start all initial voters, and run `paxi bootstrap` once. "
            + "If there was data, check that the volumes are mounted instead.");
    }

    private static string Describe(QuorumRisk risk)
    {
        var scope = risk.Prefixes.Count == 0 ? ""
            : $" for {ValueText.OneOf([.. risk.Prefixes.Select(QuorumCheck.NameOf)])}";
        return $". A failure of {ValueText.OneOf([.. risk.Voters.Select(static id => $"{id}")])} "
            + $"would lose the quorum{scope}";
    }

    private static ClusterVerdict OfService(ClusterStatus status, QuorumCheck quorum)
    {
        var stalled = string.Join(", ", status.Replicas
            .Where(static line => line.Health?.Kind == ProblemKind.DiskStalled)
            .Select(static line => line.Id));
        var repair = stalled.Length > 0 ? $"Check the stalled disk of {stalled}." : RepairOf(status);
        var partition = $"{string.Join(", ", quorum.CutOff)} {(quorum.CutOff.Count == 1 ? "is" : "are")} running, "
            + "but cut off from other voters";
        if (quorum is { HasQuorum: false, IsSplit: false })
        {
            return new(Severity.Critical, "No quorum", quorum.Reason, repair);
        }

        var risk = string.Concat(quorum.Risks.Select(Describe));
        var cause = quorum.Reason + risk;
        return OfFullStore(status) ?? quorum switch
        {
            _ when stalled.Length > 0 => new(Severity.Warning, "Disk stalled", cause, repair),
            { CutOff.Count: > 0 } => new(Severity.Warning, "Network partition",
                $"{partition}. {quorum.ReasonWithoutCutOff}{risk}", CheckNetwork),
            { HasQuorum: null } => new(Severity.Warning, "Quorum unknown", cause, "Check the state of each replica."),
            _ when status.Leader is null && KnownProtocols.Named(status.Algorithm) is { NeedsLeader: true } =>
                new(Severity.Warning, "No leader", cause, "If the election does not end, check the replicas' logs."),
            { Missing.Count: 0, CutLinks: [var link, ..] } =>
                new(Severity.Warning, "Degraded", quorum.Describe(link), CheckLink),
            { Missing.Count: 0 } when FindUnready(status) is { Health: { } problem } unready => new(
                Severity.Warning, "Degraded", $"{unready.Id} is not ready: {ValueText.Escape(problem.Message)}",
                problem.Kind == ProblemKind.NoVote
                    ? "Wait until it votes before you stop another replica. If it was removed, stop it."
                    : "Do not stop another replica until it is ready."),
            { Missing.Count: 0 } when OfAccessRules(status) is { Severity: Severity.Warning } access => access,
            { Missing.Count: 0, LowDisks.Count: > 0 } => new(
                Severity.Warning, "Disk low", $"there is no room for writes at {string.Join(", ", quorum.LowDisks)}",
                "Delete keys, free some disk space or enlarge the disk before you stop another voter."),
            { Missing.Count: 0 } => new(Severity.Healthy, "Healthy", cause, ""),
            { Risks.Count: 0 } => new(Severity.Warning, "Degraded", cause, repair),
            _ => new(Severity.Warning, "No fault tolerance left", cause, repair),
        };
    }

    /// <summary>
    /// Names the replicas that have no access rules, cannot reload them, or differ from most peers; null for none.
    /// A replica that is starting or joining may report nothing, which causes no warning.
    /// </summary>
    public static ClusterVerdict? OfAccessRules(ClusterStatus status)
    {
        if (status.Replicas.All(static line => line.Parsed.Access is null))
        {
            return null;
        }

        if (Replicas(AccessCheck.IsOpen) is { } open)
        {
            return new(Severity.Warning, "Access control incomplete", $"every caller has full access through {open}",
                "Restart each with the paxi.access of the other replicas.");
        }

        if (Replicas(AccessCheck.HasFailedReload) is { } stale)
        {
            return new(Severity.Warning, "Access rules not reloaded", $"no change of users takes effect at {stale}",
                "Correct the problem that each has logged.");
        }

        if (Replicas(static line => line.Parsed.Access is { } access && access.Different > access.Same) is { } odd)
        {
            return new(Severity.Warning, "Access rules differ",
                $"the users, tokens or permissions are different at {odd}",
                "Compare paxi.access and its files, including the order of users with certificates.");
        }

        return Replicas(static line => line.Status is not null && line.Parsed.Access is null) is { } unknown
            ? new(Severity.Healthy, "Access control unknown", $"it is not reported by {unknown}",
                "This is normal while a replica starts or joins. Check that each has paxi.access.users.")
            : null;

        string? Replicas(Func<ReplicaLine, bool> matches) => status.Replicas.Any(matches)
            ? string.Join(", ", status.Replicas.Where(matches).Select(static line => line.Id))
            : null;
    }

    /// <summary>This includes a replica without a vote, which may be replacing a voter.</summary>
    private static ReplicaLine? FindUnready(ClusterStatus status) =>
        status.Replicas.FirstOrDefault(static line => line.Health is { IsFault: false });

    /// <summary>A restart does not help a replica that has diverged or lost its journal.</summary>
    private static string RepairOf(ClusterStatus status) =>
        status.Replicas.FirstOrDefault(line => line is { Status: not null, IsIntact: false } && !status.LacksVote(line))
            is { } faulty ? $"Run `paxi status --id {faulty.Id}` for the reason." : Restart;

    private static ClusterVerdict? OfFullStore(ClusterStatus status)
    {
        if (status.Replicas.FirstOrDefault(static line => line.Parsed.Quota.RefusedBy == WriteLimit.Disk) is { } first)
        {
            return new(Severity.Critical, "Disk full",
                $"writes fail because the disk of {first.Parsed.Quota.FullReplica} has no room",
                "Delete keys, free some space on that disk or enlarge it, and check the disks of the other voters. "
                + "If the history keeps the deleted values, lower `paxi retention --history`.");
        }

        if (status.Replicas.Any(static line => line.Parsed.Quota.RefusedBy == WriteLimit.MaximumSize))
        {
            return new(Severity.Critical, "Store full",
                "writes fail because the store has reached its maximum size", "Delete keys.");
        }

        return status.Replicas.Any(static line => line.Parsed.Quota.RefusesWrites)
            && ReplicaQuota.Fullest(status) is { } fullest
            ? new(Severity.Critical, "Store full",
                $"{fullest.Id} uses {fullest.Usage}, and writes that do not fit fail",
                "Delete keys, or raise the quota with `paxi quota SIZE`.")
            : null;
    }
}
