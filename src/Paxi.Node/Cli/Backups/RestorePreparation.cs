using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Client.Sessions;
using Paxi.Node.Cli.Store;
using Paxi.Node.Common;
using Paxi.Node.Export;
using Paxi.Node.HttpCommon;
using Paxi.Shared;

namespace Paxi.Node.Cli.Backups;

/// <summary>
/// Prepares a restore or an import, before the first key is written. It checks the file against the cluster, and moves
/// the revisions and fencing tokens above those of the old cluster.
/// </summary>
internal sealed class RestorePreparation(
    CliContext context, IClusterAccess cluster, ClusterProtocol protocol, ExportSummary summary, ExportNeeds needs)
{
    private readonly List<string> _warnings = [];

    private long? SavedAt => summary.Origin?.Time;

    private long Revision => Aged(Math.Max(summary.Revision, summary.Origin?.Revision ?? 0));

    /// <summary>The bound on old fencing tokens, which may be revisions. Saved locks are raised separately.</summary>
    private long Fence => Aged(Math.Max(summary.Revision, summary.Origin?.Fence ?? 0));

    /// <returns>The lower bound for the tokens of restored locks; null if the protocol has a total order.</returns>
    /// <exception cref="PaxiFailedException">The restore must not proceed.</exception>
    public async Task<LockFloor?> BeforeRestoreAsync(
        StoreCall call, SavedPlacement? placement, CancellationToken cancellation)
    {
        if (needs.WhyTotalOrder is { } excess && !protocol.HasTotalOrder)
        {
            throw Failed(excess);
        }

        await CheckQuotaAsync(cancellation);
        var floors = await ReadFloorsAsync(cancellation);

        // A backup without floors is still restored, as in release 0.4.0.
        if (summary.Origin is not null
            && floors?.Obstacle is { Kind: FloorsObstacleKind.NoPort or FloorsObstacleKind.NoHttpAddress } obstacle)
        {
            throw Failed(obstacle.Error);
        }

        placement?.ReportDifferences(context.Error, floors?.Newest?.Placement?.ToPlacement());
        if (!protocol.HasTotalOrder)
        {
            return await RaiseOrWarnAsync(call, floors, cancellation);
        }

        await BumpAsync(call, cancellation);
        return null;
    }

    /// <summary>
    /// An import is a restore only for an empty cluster. Any other one continues its own revisions, because raising
    /// them would disturb the watches of other applications.
    /// </summary>
    /// <returns>The lower bound for the tokens of imported locks; null if the protocol has a total order.</returns>
    /// <exception cref="PaxiException">The import must not proceed.</exception>
    public async Task<LockFloor?> BeforeImportAsync(StoreCall call, CancellationToken cancellation)
    {
        if (!protocol.HasTotalOrder)
        {
            if (!await IsEmptyAsync(call))
            {
                return WithoutFloors();
            }

            await CheckQuotaAsync(cancellation);
            return await RaiseOrWarnAsync(call, await ReadFloorsAsync(cancellation), cancellation);
        }

        // A store that has reached the file's revision may be the one that the file came from.
        var status = await call.DoAsync<StoreStatus>(new GetStoreStatus());
        if (status.Keys == 0 && (status.Revision <= 1 || status.Revision < summary.Revision))
        {
            await CheckQuotaAsync(cancellation);
            await BumpAsync(call, cancellation);
        }
        else if (status.Revision < summary.Revision)
        {
            _warnings.Add($"The file is at revision {summary.Revision}, and this cluster only at "
                + $"{status.Revision}. If clients keep revisions or fencing tokens of the file's cluster, run "
                + "`paxi bump-revision` before you start them.");
        }

        return null;
    }

    /// <summary>
    /// Prints, once, why the revisions were not raised and how to raise them. The caller waits for its first writes,
    /// because this advice does not apply if all of them are denied.
    /// </summary>
    public void PrintWarnings()
    {
        _warnings.ForEach(warning => context.Error.WriteLine($"warning: {warning}"));
        _warnings.Clear();
    }

    /// <summary>False for a user who may read only some keys, and for a protocol without scans.</summary>
    private async Task<bool> IsEmptyAsync(StoreCall call)
    {
        try
        {
            var first = new Scan(KeyRange.All) { Limit = 1, KeysOnly = true, Mode = ReadMode.Any };
            return (await call.ScanAsync(first)).Entries.Count == 0;
        }
        catch (PaxiException fault) when (fault.Reply is { Store: StoreRefusal }
            or { FailureKind: FailureKind.PermissionDenied or FailureKind.Unsupported or FailureKind.Invalid })
        {
            if (protocol.HasKeyRevisions)
            {
                _warnings.Add("The revisions are not raised, because it is unknown whether the "
                    + $"cluster is empty: {ValueText.Escape(fault.Reply.Error ?? "")}. If clients keep revisions or "
                    + "fencing tokens of another cluster, run `paxi bump-revision` before you start them. That "
                    + "revokes every lock in the cluster, including those of other applications.");
            }

            return false;
        }
    }

    private static PaxiFailedException Failed(string error) => new(Replies.Failed(error));

    /// <returns>Null for a protocol without floors.</returns>
    private async Task<ClusterFloors?> ReadFloorsAsync(CancellationToken cancellation)
    {
        // The file may name another protocol without a total order than the one that runs.
        if (protocol.HasTotalOrder)
        {
            return null;
        }

        await cluster.FollowVotersAsync(cancellation);
        var floors = await ClusterFloors.ReadAsync(cluster, cancellation);
        return floors.Obstacle switch
        {
            not null when !protocol.HasFloors => null,
            { Kind: FloorsObstacleKind.Silence } silence => throw Failed(silence.Error),

            // Settings that came from a replica already have every address that exists.
            { Kind: FloorsObstacleKind.NoHttpAddress } missing when cluster.Nearest is null =>
                throw Failed(missing.Error),
            _ => floors,
        };
    }

    private async Task<LockFloor> RaiseOrWarnAsync(
        StoreCall call, ClusterFloors? floors, CancellationToken cancellation)
    {
        if (floors is { CanRaise: true })
        {
            return await RaiseAsync(call, floors, cancellation);
        }

        if (floors?.Obstacle is { Kind: not FloorsObstacleKind.NotUpgraded } obstacle)
        {
            _warnings.Add("Revisions and fences may repeat those of the old cluster, because the "
                + $"floors were not raised: {obstacle.Reason}. Correct that and run `paxi bump-revision` before you "
                + "start the clients.");
        }
        else
        {
            RevisionBump.WarnWithoutFloor(_warnings.Add, protocol);
        }

        return WithoutFloors();
    }

    private long Aged(long saved) => ClockFloor.Aged(saved, SavedAt, DateTimeOffset.UtcNow);

    /// <summary>
    /// Without a floor in the cluster, tokens follow the holders' clocks. A lock that was moved a day ahead would lose
    /// that protection, and go back when its key is deleted.
    /// </summary>
    private LockFloor WithoutFloors() => new(ClockFloor.Microseconds(DateTimeOffset.UtcNow), SavedAt);

    private Task BumpAsync(StoreCall call, CancellationToken cancellation) =>
        RevisionBump.BeforeRestoreAsync(context, call, Math.Max(Revision, Fence), _warnings.Add, cancellation);

    private async Task<LockFloor> RaiseAsync(StoreCall call, ClusterFloors floors, CancellationToken cancellation)
    {
        try
        {
            return new((await floors.RaiseAsync(context, Revision, Fence, call.Timeout, cancellation)).Fence, SavedAt);
        }
        catch (PaxiUnknownOutcomeException unconfirmed)
        {
            // Whether or not the floors have risen, no key was written.
            throw Failed(unconfirmed.Reply.Error!);
        }
        catch (DeniedException denied)
        {
            _warnings.Add("Revisions and fences may repeat those of the old cluster, because the "
                + $"floors were not raised: {denied.Message}. Run `paxi bump-revision` with that permission before "
                + "you start the clients.");
            return WithoutFloors();
        }
    }

    private Task CheckQuotaAsync(CancellationToken cancellation) =>
        RestoreQuota.CheckAsync(cluster, RestoreQuota.NeededBy(needs, protocol), cancellation);
}
