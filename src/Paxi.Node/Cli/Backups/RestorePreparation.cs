using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Cli;

/// <summary>
/// Prepares a restore or an import, before the first key is written. It checks the file against the cluster, and moves
/// the revisions and fencing tokens above those of the old cluster, or fails.
/// </summary>
internal sealed class RestorePreparation(
    CliContext context, IClusterAccess cluster, ClusterProtocol protocol, ExportSummary summary, ExportNeeds needs)
{
    /// <summary>Whether <see cref="BeforeImportAsync"/> has found that the import is a restore.</summary>
    public bool IsIntoNewCluster { get; private set; }

    private long? SavedAt => summary.Origin?.Time;

    private long SavedRevision => Math.Max(summary.Revision, summary.Origin?.Revision ?? 0);

    /// <summary>The bound on old fencing tokens, which may be revisions. Saved locks are raised separately.</summary>
    private long SavedFence => Math.Max(summary.Revision, summary.Origin?.Fence ?? 0);

    private long Revision => Aged(SavedRevision);

    private long Fence => Aged(SavedFence);

    /// <summary>Checks that the cluster can store every key as it was saved.</summary>
    /// <param name="timeToLive">The user's choice for leases that have none in the file.</param>
    /// <exception cref="PaxiFailedException">It cannot.</exception>
    public void CheckFile(TimeSpan? timeToLive)
    {
        if (needs.WhyTotalOrder is { } excess && !protocol.HasTotalOrder)
        {
            throw Failed(excess);
        }

        RequireLeases(areSupported: !protocol.LacksRevisions);
        if (summary.WithoutTimeToLive > 0 && timeToLive is null)
        {
            throw Failed($"the file has no TTL for {BackupFile.Keys(summary.WithoutTimeToLive)} with a lease; "
                + "choose their TTL with --ttl, such as --ttl 30d");
        }
    }

    /// <returns>The lower bound for the tokens of restored locks; null if the protocol has a total order.</returns>
    /// <exception cref="PaxiFailedException">The restore must not proceed.</exception>
    public async Task<LockFloor?> BeforeRestoreAsync(
        StoreCall call, SavedPlacement? placement, CancellationToken cancellation)
    {
        await CheckQuotaAsync(cancellation);
        var floors = await ReadFloorsAsync(cancellation);
        placement?.ReportDifferences(context.Error, floors?.Newest?.Placement?.ToPlacement());
        if (!protocol.HasTotalOrder)
        {
            return await RaiseAsync(call, floors, cancellation);
        }

        await BumpAsync(call, cancellation);
        return null;
    }

    /// <summary>
    /// An import is a restore only for an empty cluster. Raising the revisions of any other one would disturb the
    /// watches of other applications, so the user must decide if they are lower than the file's.
    /// </summary>
    /// <param name="keepsRevisions">Whether the user accepts lower revisions and fencing tokens.</param>
    /// <returns>The lower bound for the tokens of imported locks; null if the protocol has a total order.</returns>
    /// <exception cref="PaxiException">The import must not proceed.</exception>
    public async Task<LockFloor?> BeforeImportAsync(StoreCall call, bool keepsRevisions, CancellationToken cancellation)
    {
        if (!keepsRevisions)
        {
            var (isNew, isBehind) = protocol.HasTotalOrder
                ? await CompareRevisionAsync(call, cancellation)
                : await CompareFloorsAsync(call, cancellation);
            if (isNew)
            {
                IsIntoNewCluster = true;
                return await BeforeRestoreAsync(call, placement: null, cancellation);
            }

            if (isBehind)
            {
                throw Failed("this cluster may issue lower revisions or fencing tokens than the file's cluster did. "
                    + "If clients keep those numbers, first run "
                    + $"`paxi bump-revision --above {Math.Max(Revision, Fence)}`, which ends the watches and locks of "
                    + "all applications. Otherwise pass --keep-revisions");
            }
        }

        return protocol.HasTotalOrder ? null : WithoutFloors();
    }

    private async Task<(bool IsNew, bool IsBehind)> CompareRevisionAsync(StoreCall call, CancellationToken cancellation)
    {
        // Here the tokens are revisions, and those of a file with an origin have followed the clock.
        var highest = Math.Max(Math.Max(SavedRevision, SavedFence), SavedAt ?? 0);
        var status = await call.DoAsync<StoreStatus>(new GetStoreStatus());
        var isBehind = status.Revision < highest;
        var isNew = status.Keys == 0 && (status.Revision <= 1 || isBehind);
        return (isNew, !isNew && isBehind && !await ClusterProtocol.HasRevisionsOffAsync(call, cluster, cancellation));
    }

    /// <summary>Each key counts by itself, so only the floors can show that another cluster is not behind.</summary>
    private async Task<(bool IsNew, bool IsBehind)> CompareFloorsAsync(StoreCall call, CancellationToken cancellation)
    {
        var isNew = await IsEmptyAsync(call);
        var isOwnFile = summary.Origin?.Cluster is { } id && id == (call.Client as PaxiClient)?.ClusterId;
        if (isNew || isOwnFile || (SavedRevision, SavedFence) is (0, 0))
        {
            return (isNew, false);
        }

        return (false, protocol.HasFloors
            ? !(await ClusterFloors.ReadAnyAsync(cluster, cancellation)).AreAtLeast(SavedRevision, SavedFence)
            : protocol.HasKeyRevisions && !protocol.HasFloorSetting);
    }

    /// <summary>False for a user who may read only some keys, and for a protocol without scans.</summary>
    private static async Task<bool> IsEmptyAsync(StoreCall call)
    {
        try
        {
            var first = new Scan(KeyRange.All) { Limit = 1, KeysOnly = true, Mode = ReadMode.Any };
            return (await call.ScanAsync(first)).Entries.Count == 0;
        }
        catch (PaxiException fault) when (fault.Reply is { Store: StoreRefusal }
            or { FailureKind: FailureKind.PermissionDenied or FailureKind.Unsupported or FailureKind.Invalid })
        {
            return false;
        }
    }

    private static PaxiFailedException Failed(string error) => new(Replies.Failed(error));

    private void Warn(string warning) => context.Error.WriteLine($"warning: {warning}");

    /// <returns>Floors that can be raised; null for a protocol without floors.</returns>
    private async Task<ClusterFloors?> ReadFloorsAsync(CancellationToken cancellation)
    {
        if (protocol.HasTotalOrder)
        {
            return null;
        }

        // The file may name another protocol without a total order than the one that runs.
        await cluster.FollowVotersAsync(cancellation);
        var floors = await ClusterFloors.ReadAsync(cluster, cancellation);
        if (floors.Obstacle is not { } obstacle)
        {
            return floors;
        }

        return protocol.HasFloors ? throw Failed(obstacle.Error) : null;
    }

    private long Aged(long saved) => ClockFloor.Aged(saved, SavedAt, DateTimeOffset.UtcNow);

    /// <summary>
    /// Without a floor in the cluster, tokens follow the holders' clocks. A lock that was moved a day ahead would lose
    /// that protection, and go back when its key is deleted.
    /// </summary>
    private LockFloor WithoutFloors() => new(ClockFloor.Microseconds(DateTimeOffset.UtcNow), SavedAt);

    private async Task BumpAsync(StoreCall call, CancellationToken cancellation)
    {
        var reply = await RevisionBump.BeforeRestoreAsync(context, call, Math.Max(Revision, Fence), cancellation);
        if (reply.Outcome == Outcome.Done)
        {
            return;
        }

        // Such a store issues no revisions or fencing tokens that could repeat.
        if (reply.Store is StoreRefusal && await ClusterProtocol.HasRevisionsOffAsync(call, cluster, cancellation))
        {
            RequireLeases(areSupported: false);
            return;
        }

        throw NotRaised(reply.Error, reply.FailureKind);
    }

    private async Task<LockFloor> RaiseAsync(StoreCall call, ClusterFloors? floors, CancellationToken cancellation)
    {
        if (floors is null)
        {
            RevisionBump.WarnWithoutFloor(Warn, protocol);
            return WithoutFloors();
        }

        try
        {
            return new((await floors.RaiseAsync(context, Revision, Fence, call.Timeout, cancellation)).Fence, SavedAt);
        }
        catch (PaxiUnknownOutcomeException unconfirmed)
        {
            throw Failed(unconfirmed.Reply.Error!);
        }
        catch (DeniedException denied)
        {
            throw NotRaised(denied.Message, FailureKind.PermissionDenied);
        }
    }

    /// <summary>Whether or not the numbers have risen, no key was written.</summary>
    private static PaxiFailedException NotRaised(string? reason, FailureKind? kind)
    {
        var advice = kind == FailureKind.PermissionDenied
            ? "run the command as a user with the permission members"
            : "check `paxi status`, and run the command again";
        var reply = Replies.Failed(
            $"revisions and fencing tokens cannot be raised above those of the old cluster: {reason}; {advice}");
        return new(kind is { } known ? reply with { FailureKind = known } : reply);
    }

    private void RequireLeases(bool areSupported)
    {
        if (!areSupported && summary.Leased > 0)
        {
            throw Failed($"the file has {BackupFile.Keys(summary.Leased)} with a lease, and this cluster has no "
                + "leases; use paxos, raft or wpaxos with store.revisions enabled");
        }
    }

    private Task CheckQuotaAsync(CancellationToken cancellation) =>
        RestoreQuota.CheckAsync(cluster, RestoreQuota.NeededBy(needs, protocol), cancellation);
}
