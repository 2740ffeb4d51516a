using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Node.Administration;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary>The placement of a running cluster, as its replicas report it.</summary>
/// <param name="Status">The answer with the newest epoch.</param>
/// <param name="Drivers">The voters that report the same voters and rules, highest epoch first.</param>
internal sealed record ClusterPlacement(PlacementStatus Status, ReplicaId[] Drivers)
{
    public required ClusterHomes Homes { get; init; }

    /// <exception cref="NoAnswerException">No replica reports a placement. The message says why.</exception>
    public static async Task<ClusterPlacement> ReadAsync(IClusterAccess cluster, CancellationToken cancellation)
    {
        var answers = await cluster.Admin.AskAllAsync(cluster.Settings.Replicas, AdminCalls.Placement, cancellation);
        AdminClient.RequireSupport(answers);
        var reports = answers.Where(static answer => answer.Value is not null)
            .ToDictionary(static answer => answer.Id, static answer => answer.Value!);
        if (reports.Values.MaxBy(static status => status.Epoch) is not { } newest)
        {
            throw new NoAnswerException(answers.FirstOrDefault(static one => one.Kind == AnswerKind.Conflict)?.Problem
                ?? $"no replica answers ({answers[0].Id}: {answers[0].Problem ?? ReplicaApi.NotAReplica})");
        }

        if (reports.Values.Select(static status => status.ClusterId).OfType<string>().Distinct().Count() > 1)
        {
            throw new NoAnswerException("the replicas belong to more than one cluster; run `paxi status`");
        }

        // Compare digests, because a sweep of deleted keys advances the epoch without changing voters or rules.
        var voters = newest.Current.Read().Voters;
        var drivers = voters.Where(voter => reports.GetValueOrDefault(voter)?.Digest() == newest.Digest())
            .OrderByDescending(voter => reports[voter].Epoch);
        return new ClusterPlacement(newest, [.. drivers]) { Homes = new ClusterHomes(newest.Current, reports) };
    }

    /// <summary>Why no change can begin now; null if one can be requested.</summary>
    /// <param name="endsChange">Whether the request repeats or rolls back the change in progress.</param>
    public string? FindObstacle(bool endsChange) =>
        Status.Next is not null && !endsChange
            ? "another change is in progress; try again when `paxi placement` no longer shows it"
        : Drivers.Length == 0 ? "no voter answers; run `paxi status`"
        : null;

    /// <summary>Requests the change, and waits for its outcome.</summary>
    public Task<ChangeResult<PlacementStatus>> ChangeAsync(
        IClusterAccess cluster, Placement wanted, CancellationToken cancellation) =>
        new ChangeRequest<PlacementStatus>(cluster, AdminCalls.ChangePlacement(Status, wanted))
            .SendAsync(Drivers, cancellation);
}
