using Paxi.Actors.Replicas;

namespace Paxi.Core.Status;

/// <summary>The reasons for which a replica is not ready.</summary>
internal enum ProblemKind
{
    NotRunning,
    DiskStalled,

    /// <summary>Any other problem of the replica itself, such as a divergence or different settings.</summary>
    Faulty,
    NoVote,
    NoQuorum,
    NoLeader,
    CatchingUp,
}

/// <summary>Why a replica is not ready. Every health check, the command line and the live page use this rule.</summary>
/// <remarks>
/// The replica puts what only it can know into <see cref="ReplicaStatus.Reason"/> (HealthRules.cs). All releases
/// exchange that reason as text, so its first words encode the kind. They must not change.
/// </remarks>
/// <param name="Message">One line for the user.</param>
internal sealed record HealthProblem(ProblemKind Kind, string Message)
{
    public const string DiskStalled = "disk stalled";
    public const string NoVote = "no vote (still joining, or removed from the voters)";
    public const string NoQuorum = "no quorum";
    public const string CatchingUp = "catching up";

    /// <summary>Whether the replica would not help to form a quorum, even if it reached the other voters.</summary>
    public bool IsFault => Kind is ProblemKind.NotRunning or ProblemKind.DiskStalled or ProblemKind.Faulty;

    /// <summary>Null if the replica is ready.</summary>
    public static HealthProblem? Of(ReplicaStatus status, bool needsLeader)
    {
        var problem = Decode(status.Reason);
        if (!status.AcceptsRequests(needsLeader))
        {
            var leader = status.Find(KernelRoles.Gateway, "leader") ?? "none";
            var state = $"{status.State.ToString().ToLowerInvariant()}, leader {leader}";
            return new(
                status.State == ReplicaState.Running ? problem?.Kind ?? ProblemKind.NoLeader : ProblemKind.NotRunning,
                problem is null ? state : $"{state}; {problem.Message}");
        }

        // A role knows best what it copies.
        return problem is null or { Kind: ProblemKind.CatchingUp } ? FindCopy(status) ?? problem : problem;
    }

    /// <summary>Fetching a few slots does not count, because that is normal under load.</summary>
    private static HealthProblem? FindCopy(ReplicaStatus status) => status.Roles.SelectMany(static role => role.Values)
        .Where(static pair => pair.Key == "catch_up"
            && (pair.Value == "tables" || pair.Value.StartsWith("snapshot", StringComparison.Ordinal)))
        .Select(static pair => new HealthProblem(ProblemKind.CatchingUp, $"{CatchingUp}: {pair.Value}"))
        .FirstOrDefault();

    private static HealthProblem? Decode(string? reason) => string.IsNullOrEmpty(reason) ? null : new(
        reason.Split(':')[0] switch
        {
            DiskStalled => ProblemKind.DiskStalled,
            NoVote => ProblemKind.NoVote,
            NoQuorum => ProblemKind.NoQuorum,
            CatchingUp => ProblemKind.CatchingUp,
            _ => ProblemKind.Faulty,
        },
        reason);
}
