using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

internal enum FloorsObstacleKind
{
    /// <summary>The cluster has answered that it cannot store floors.</summary>
    NotUpgraded,

    /// <summary>The caller may not read the floors.</summary>
    Denied,

    /// <summary>The command reaches only one replica, through a forwarded port.</summary>
    Forwarded,

    /// <summary>No voter has answered, so it is unknown whether the cluster stores floors.</summary>
    Silence,
}

/// <summary>The reason why <see cref="ClusterFloors"/> cannot be raised, although the protocol has them.</summary>
internal sealed record FloorsObstacle(FloorsObstacleKind Kind, string Reason)
{
    public string Error => $"the floors of revisions and fencing tokens cannot be raised: {Reason}";

    /// <param name="answers">Empty behind a forwarded port.</param>
    public static FloorsObstacle Of(ReplicaAnswer<FloorsStatus>[] answers)
    {
        if (answers is [])
        {
            return new(FloorsObstacleKind.Forwarded, "a forwarded port is not enough; use the replicas' own addresses");
        }

        if (Array.Find(answers, static answer => answer.Kind == AnswerKind.Denied) is { } denied)
        {
            return new(FloorsObstacleKind.Denied, denied.Problem!);
        }

        if (answers.Any(IsOfVoter))
        {
            return new(FloorsObstacleKind.NotUpgraded, "the upgrade is not finished; run `paxi upgrade finish`");
        }

        var problems = string.Join("; ", answers
            .GroupBy(static answer => answer.Problem ?? "it has no vote or no floors", static answer => answer.Id)
            .Select(static alike => $"{string.Join(", ", alike)}: {alike.Key}"));
        return new(FloorsObstacleKind.Silence,
            $"no voter reports them ({problems}); check `paxi status`, and run the command again");

        static bool IsOfVoter(ReplicaAnswer<FloorsStatus> answer) =>
            answer.Value is { } report && report.Voters.Contains(answer.Id.ToString());
    }
}
