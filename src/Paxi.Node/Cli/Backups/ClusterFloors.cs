using System.Diagnostics;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Node.Administration;
using Paxi.Node.Common;
using Paxi.Node.Embedded;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Cli;

/// <summary>
/// Reads and raises a cluster's floors: the lower bounds of new revisions and fencing tokens in wpaxos (see
/// ClockFloor.cs). A backup saves them, and a restore raises them, so that no number is issued twice. Both use
/// Akka.Remote, which they need for the keys anyway.
/// </summary>
/// <param name="reports">The floors that each replica has reported; empty if the protocol has none.</param>
internal sealed class ClusterFloors(IClusterAccess cluster, Dictionary<ReplicaId, FloorsStatus> reports)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_firstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan s_longestPause = TimeSpan.FromMilliseconds(100);

    /// <summary>After this time, another voter is asked, because the last may be cut off from the others.</summary>
    private static readonly TimeSpan s_timePerVoter = TimeSpan.FromSeconds(3);

    private long _roundedFloor;

    public FloorsStatus? Newest => reports.Values.MaxBy(static status => status.Epoch);

    public bool CanRaise => VoterReports.Any();

    /// <summary>The voters without a report.</summary>
    public IEnumerable<string> Silent => (Newest?.Voters ?? []).Except(reports.Keys.Select(static id => id.ToString()));

    /// <summary>Null if the floors can be raised.</summary>
    public FloorsObstacle? Obstacle => CanRaise ? null : FloorsObstacle.Of(Answers);

    private ReplicaAnswer<FloorsStatus>[] Answers { get; init; } = [];

    private IEnumerable<KeyValuePair<ReplicaId, FloorsStatus>> VoterReports =>
        reports.Where(static report => report.Value.CanRaise);

    private long HighestRevisionFloor =>
        reports.Values.Max(static status => Math.Max(status.Revision, status.Configured));

    public static async Task<ClusterFloors> ReadAsync(IClusterAccess cluster, CancellationToken cancellation) =>
        cluster.IsForwarded ? new(cluster, []) : await ReadAnyAsync(cluster, cancellation);

    /// <summary>Also asks through a forwarded port, which is enough to read the floors but not to raise them.</summary>
    public static async Task<ClusterFloors> ReadAnyAsync(IClusterAccess cluster, CancellationToken cancellation)
    {
        var answers = await AskAllAsync(cluster, static remote => remote.ReadFloorsAsync(), cancellation);
        return new(cluster, answers.Where(static answer => answer.Value is not null)
            .ToDictionary(static answer => answer.Id, static answer => answer.Value!))
        {
            Answers = answers,
        };
    }

    /// <summary>Whether the replicas answer that their protocol stores no floors. Silence is no such answer.</summary>
    public static async Task<bool> AreAbsentAsync(IClusterAccess cluster, CancellationToken cancellation)
    {
        var answers = await AskAllAsync(cluster, static remote => remote.ReadEpochAsync(), cancellation);
        return answers.Any(static answer => answer.Value is { StoresFloors: false })
            && !answers.Any(static answer => answer.Value is { StoresFloors: true });
    }

    /// <summary>The metadata for a backup of one replica's journal; null for a protocol without floors.</summary>
    public static BackupOrigin? OriginOf(JournalReplay replay)
    {
        if (replay.Epoch is not { } epoch
            || KnownProtocols.Named(replay.Identity.Algorithm) is not { Promises.ErasesKeys: true })
        {
            return null;
        }

        return new BackupOrigin(
            ClockFloor.Microseconds(DateTimeOffset.UtcNow),
            Math.Max(replay.HighestKeyRevision, epoch.Generation.RevisionFloor), epoch.Generation.FenceFloor,
            SavedPlacement.Encode(PlacementDocument.InForce(epoch)), replay.ClusterId);
    }

    /// <summary>The metadata for a backup of the running cluster; null if no replica has reported floors.</summary>
    /// <param name="revision">The highest revision of a saved key.</param>
    public BackupOrigin? ToOrigin(long revision, string? clusterId) => Newest is not { } newest ? null : new(
        ClockFloor.Microseconds(DateTimeOffset.UtcNow), Math.Max(revision, HighestRevisionFloor),
        newest.Fence, SavedPlacement.Encode(newest.Placement), clusterId);

    /// <summary>Whether all keys and locks are known to continue above these numbers.</summary>
    public bool AreAtLeast(long revision, long fence) =>
        Newest is { } newest && ClockFloor.OfExistingKeys(newest.Revision) >= revision && newest.Fence >= fence;

    /// <summary>Raises the floors to the <see cref="ClockFloor"/>, or above the numbers that are known.</summary>
    /// <exception cref="DeniedException">The caller lacks the permission.</exception>
    /// <exception cref="PaxiUnknownOutcomeException">The time has run out.</exception>
    public async Task<FloorsStatus> RaiseAsync(
        CliContext context, long knownRevision, long knownFence, TimeSpan? timeout, CancellationToken cancellation)
    {
        var now = DateTimeOffset.UtcNow;
        var (revision, fence) = (Math.Max(knownRevision, HighestRevisionFloor), Math.Max(knownFence, Newest!.Fence));
        var raised = await ConfirmAsync(Choose(revision, fence, now), timeout ?? s_timeout, cancellation);
        WarnIfAhead(context, Math.Max(revision, fence), now);
        return raised;
    }

    /// <summary>The floors at that time, or above these numbers.</summary>
    public RaiseFloors Choose(long revision, long fence, DateTimeOffset now)
    {
        var wanted = new RaiseFloors(ClockFloor.RoundUp(ClockFloor.Above(revision, now)), ClockFloor.Above(fence, now));
        _roundedFloor = ClockFloor.IsAhead(revision, now) ? 0 : wanted.Revision;
        return wanted;
    }

    /// <summary>
    /// Waits for about a second at most, until the clock has passed the floor that <see cref="Choose"/> rounded
    /// up. A command must not end earlier, or the next one could choose the same floor.
    /// </summary>
    public async Task UntilClockPassesAsync(CancellationToken cancellationToken)
    {
        while (_roundedFloor - ClockFloor.At(DateTimeOffset.UtcNow) is >= 0 and <= ClockFloor.Step and var ahead
            && !cancellationToken.IsCancellationRequested)
        {
            await Task.Delay(TimeSpan.FromMicroseconds(ahead) + s_firstPause, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Warns if a number is so far ahead of the clock that a later restore could reuse numbers.</summary>
    public static void WarnIfAhead(CliContext context, long known, DateTimeOffset now)
    {
        var floor = ClockFloor.Above(known, now);
        if (ClockFloor.IsAhead(known, now))
        {
            context.Error.WriteLine($"warning: The revision or fencing token {known} is more than a day ahead of this "
                + $"machine's clock, so the numbers continue at {floor}. Check the clock, and take a new backup. "
                + "After you put back older data, run `paxi bump-revision --above R` with the highest number in use.");
        }

        if (ClockFloor.PrecisionWarning("The floor", floor) is { } imprecise)
        {
            context.Error.WriteLine($"warning: {imprecise}.");
        }
    }

    private static async Task<ReplicaAnswer<T>[]> AskAllAsync<T>(
        IClusterAccess cluster, Func<RemoteAdmin, Task<T>> request, CancellationToken cancellation)
        where T : class
    {
        await using var channel =
            cluster.IsForwarded ? new AdminChannel(cluster.Settings) { IsForwarded = true } : null;
        using var forwarded =
            channel is null ? null : new AdminClient(new ReplicaApi(cluster.CreateHttpClient()), channel);
        var admin = forwarded ?? cluster.Admin;
        return await Task.WhenAll(
            cluster.Settings.Replicas.Select(replica => admin.AskOverRemoteAsync(replica, request, cancellation)));
    }

    /// <summary>
    /// Repeats the request until every voter that answers reports the wanted floors. A quorum is not enough, because a
    /// write gets the floors of its proposer's epoch.
    /// </summary>
    private async Task<FloorsStatus> ConfirmAsync(RaiseFloors wanted, TimeSpan timeout, CancellationToken cancellation)
    {
        ReplicaId[] voterIds = [.. VoterReports.Select(static voter => voter.Key)];
        string? refusal = null;
        var pause = s_firstPause;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < timeout;)
        {
            var first = (int)(clock.Elapsed / s_timePerVoter) % voterIds.Length;
            var answer = await AdminClient.AskUntilAllowedAsync(
                [.. voterIds[first..], .. voterIds[..first]],
                id => cluster.Admin.AskOverRemoteAsync(
                    cluster.Settings.Find(id), remote => remote.RaiseFloorsAsync(wanted), cancellation));
            if (answer.Kind == AnswerKind.Forbidden)
            {
                throw new DeniedException(answer.Problem!);
            }

            refusal = answer.UnlessDenied().Kind == AnswerKind.Conflict ? answer.Problem : refusal;
            await Task.Delay(pause, cancellation);
            pause = pause < s_longestPause ? pause + s_firstPause : pause;
            var current = await ReadAsync(cluster, cancellation);
            if (current.CanRaise && current.VoterReports.All(
                voter => voter.Value.Revision >= wanted.Revision && voter.Value.Fence >= wanted.Fence))
            {
                return current.Newest!;
            }
        }

        throw new PaxiUnknownOutcomeException(Replies.Unknown(
            "the voters did not confirm the new floors of revisions and fencing tokens in time; "
                + (refusal ?? "check `paxi status`, and run the command again")));
    }
}
