namespace Paxi.Actors.Replicas;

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

/// <summary>The reason why a replica is not ready.</summary>
/// <param name="Message">One line for the user.</param>
internal sealed record HealthProblem(ProblemKind Kind, string Message)
{
    /// <summary>Whether the replica would not help to form a quorum, even if it reached the other voters.</summary>
    public bool IsFault => Kind is ProblemKind.NotRunning or ProblemKind.DiskStalled or ProblemKind.Faulty;
}
