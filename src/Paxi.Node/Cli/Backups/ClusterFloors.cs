using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;
using Paxi.Node.Backups;
using Paxi.Node.Configuration;
using Paxi.Node.Export;
using Paxi.Node.Rest;

namespace Paxi.Node.Cli.Backups;

/// <summary>The floors of a cluster, as its replicas report them. A backup saves them, a restore raises them.</summary>
/// <param name="reports">Empty if the protocol or the release reports none.</param>
internal sealed class ClusterFloors(IClusterAccess cluster, Dictionary<ReplicaId, FloorsStatus> reports)
{
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>After this time, another voter is asked, because the last may be cut off from the others.</summary>
    private static readonly TimeSpan s_turn = TimeSpan.FromSeconds(3);

    public FloorsStatus? Newest => reports.Values.MaxBy(static status => status.Epoch);

    /// <summary>Why a voter last refused to raise the floors; null if none has.</summary>
    public string? Refusal { get; private set; }

    public bool CanRaise => Voters.Any();

    /// <summary>Whether any replica has responded, even without a report.</summary>
    public bool HasAnswer { get; private init; }

    private IEnumerable<KeyValuePair<ReplicaId, FloorsStatus>> Voters =>
        reports.Where(static report => report.Value.CanRaise);

    public static async Task<ClusterFloors> ReadAsync(IClusterAccess cluster, CancellationToken cancellation)
    {
        RestAnswer[] answers = cluster.IsForwarded ? [] : await Task.WhenAll(cluster.Settings.Replicas
            .Select(replica => cluster.Rest.GetAsync(replica, FloorsEndpoint.ReadPath, cancellation)));
        return new(cluster, answers.Select(static answer => (answer.Id, Status: FloorsStatus.Parse(answer.Body)))
            .Where(static report => report.Status is not null)
            .ToDictionary(static report => report.Id, static report => report.Status!))
        {
            HasAnswer = answers.Any(static answer => answer.Body is not null || answer.IsDenied),
        };
    }

    /// <summary>Null for a protocol without floors.</summary>
    public static BackupOrigin? OriginOf(JournalReplay replay)
    {
        if (replay.Epoch is not { } epoch
            || KnownProtocols.Named(replay.Identity.Algorithm) is not { Promises.PlacementRules: true })
        {
            return null;
        }

        var placement = epoch.IsJoint ? epoch.PlacementBefore : epoch.Placement;
        return new BackupOrigin(
            RevisionBump.Microseconds(DateTimeOffset.UtcNow),
            Math.Max(replay.HighestKeyRevision, epoch.Generation.RevisionFloor), epoch.Generation.FenceFloor,
            SavedPlacement.Encode(placement is null ? null : PlacementDocument.Of(placement)));
    }

    /// <summary>
    /// A floor above all that the old cluster has used, also after the backup. A number that was ahead of the clock
    /// keeps its lead, because the clock that made it has run on, and the same file may have been restored before.
    /// </summary>
    /// <param name="savedAt">The time of the backup in microseconds; null if it is not known.</param>
    public static long FloorAbove(long saved, long? savedAt, DateTimeOffset now)
    {
        var age = Math.Max(0, RevisionBump.Microseconds(now) - savedAt ?? 0);
        var seen = Math.Min(Math.Max(saved, savedAt ?? 0), StoreLimits.MaxBumpedRevision) + (saved > savedAt ? age : 0);
        return Math.Min(RevisionBump.Target(seen, now), StoreLimits.MaxBumpedRevision);
    }

    /// <summary>
    /// As <see cref="FloorAbove"/>, even if the old cluster has removed a lost zone after the backup. Repeated restores
    /// do not add up that margin.
    /// </summary>
    public static long FloorAboveLoss(long saved, long? savedAt, DateTimeOffset now) => Math.Min(
        FloorAbove(saved - LossPlanner.Margin, savedAt, now) + LossPlanner.Margin, StoreLimits.MaxBumpedRevision);

    /// <param name="revision">The highest revision of a saved key.</param>
    public BackupOrigin? ToOrigin(long revision) => Newest is not { } newest ? null : new(
        RevisionBump.Microseconds(DateTimeOffset.UtcNow),
        Math.Max(revision, reports.Values.Max(static status => Math.Max(status.Revision, status.Configured))),
        newest.Fence, SavedPlacement.Encode(newest.Placement));

    /// <summary>Waits for every voter that answers, because a write gets the floors of its proposer's epoch.</summary>
    /// <returns>The fence floor afterwards; null if the time has run out.</returns>
    /// <exception cref="DeniedException">The caller lacks the permission.</exception>
    public async Task<long?> RaiseAsync(RaiseFloors wanted, TimeSpan timeout, CancellationToken cancellation)
    {
        ReplicaId[] drivers = [.. Voters.Select(static voter => voter.Key)];
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < timeout;)
        {
            var driver = cluster.Settings.Find(drivers[(int)(clock.Elapsed / s_turn) % drivers.Length]);
            var answer = await cluster.Rest.GetAsync(driver, FloorsEndpoint.PathOf(wanted), cancellation);
            Refusal = answer.UnlessDenied().IsConflict ? answer.Problem : Refusal;
            await Task.Delay(s_pollInterval, cancellation);
            var after = await ReadAsync(cluster, cancellation);
            if (after.CanRaise && after.Voters.All(
                voter => voter.Value.Revision >= wanted.Revision && voter.Value.Fence >= wanted.Fence))
            {
                return after.Newest!.Fence;
            }
        }

        return null;
    }
}
