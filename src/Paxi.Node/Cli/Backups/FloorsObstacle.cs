using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli.Backups;

internal enum FloorsObstacleKind
{
    /// <summary>The cluster has answered that it cannot store floors.</summary>
    NotUpgraded,

    /// <summary>The caller may not read the floors.</summary>
    Denied,

    /// <summary>The command has no port at which it could ask, so repeating it would not help.</summary>
    NoPort,

    /// <summary>The configuration lacks the REST ports of the servers.</summary>
    NoHttpAddress,

    /// <summary>No voter has answered, so it is unknown whether the cluster stores floors.</summary>
    Silence,
}

/// <summary>Why no replica of a protocol with floors has offered to raise them.</summary>
internal sealed record FloorsObstacle(FloorsObstacleKind Kind, string Reason)
{
    public string Error => $"the floors of revisions and fencing tokens cannot be raised: {Reason}";

    /// <param name="answers">Empty behind a forwarded port.</param>
    public static FloorsObstacle Of(ReplicaAnswer<FloorsStatus>[] answers)
    {
        if (answers is [])
        {
            return new(FloorsObstacleKind.NoPort, "a forwarded port is not enough; use the replicas' own addresses");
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
        if (answers.Any(static answer => answer.Problem == ReplicaApi.NoHttpAddress))
        {
            return new(FloorsObstacleKind.NoHttpAddress, $"{problems}; add the servers' http-address, or use --at");
        }

        return IsMajority(static answer => answer.Kind == AnswerKind.Unsupported)
            ? new(FloorsObstacleKind.NoPort, problems)
            : new(FloorsObstacleKind.Silence, $"no voter reports them ({problems}); check `paxi status` and that "
                + "this machine reaches the servers' http-address, and run the command again");

        bool IsMajority(Func<ReplicaAnswer<FloorsStatus>, bool> counts) => answers.Count(counts) > answers.Length / 2;

        static bool IsOfVoter(ReplicaAnswer<FloorsStatus> answer) =>
            answer.Value is { } report && report.Voters.Contains(answer.Id.ToString());
    }
}
