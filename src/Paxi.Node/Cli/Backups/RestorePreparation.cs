using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quotas;
using Paxi.Node.Backups;
using Paxi.Node.Cli.Coordination;
using Paxi.Node.Configuration;
using Paxi.Node.Diagnosis;
using Paxi.Node.Export;

namespace Paxi.Node.Cli.Backups;

/// <summary>
/// What a restore does before it writes the first key: it checks the file against the cluster, and moves the revisions
/// and fencing tokens above those of the old one.
/// </summary>
internal sealed class RestorePreparation(
    CliContext context, IClusterAccess cluster, ExportSummary summary, ExportNeeds needs)
{
    private static readonly TimeSpan s_raiseTimeout = TimeSpan.FromSeconds(30);

    private readonly SavedPlacement? _placement = SavedPlacement.Of(summary);

    private long Revision => Math.Max(summary.Revision, summary.Origin?.Revision ?? 0);

    private long Fence => Math.Max(Math.Max(summary.Revision, needs.Fence), summary.Origin?.Fence ?? 0);

    /// <returns>The fence floor that was set, or 0.</returns>
    /// <exception cref="PaxiFailedException">No key must be written.</exception>
    public async Task<long> RunAsync(StoreCall call, CancellationToken cancellation)
    {
        if (needs.WhyTotalOrder is { } excess && await ExportSubcommands.HasNoOrderAsync(call, cancellation))
        {
            throw Failed(excess);
        }

        await CheckQuotaAsync(cancellation);
        var floors = await ClusterFloors.ReadAsync(cluster, cancellation);
        _placement?.ReportDifferences(context.Error, floors.Newest?.Placement?.ToPlacement());
        if (floors.CanRaise)
        {
            return await RaiseAsync(floors, call.Timeout ?? s_raiseTimeout, cancellation);
        }

        if (!floors.HasAnswer && KnownProtocols.Named(cluster.Settings.Algorithm) is { Promises.PlacementRules: true })
        {
            ReportUnreachableFloors();
        }

        RevisionBump.WarnWithoutFloor(context, cluster.Settings);

        // With a total order, the fencing token of a lock is a revision.
        await RevisionBump.BeforeRestoreAsync(
            context, call, summary.Origin is null ? summary.Revision : Math.Max(Revision, Fence), cancellation);
        return 0;
    }

    private static PaxiFailedException Failed(string error) =>
        new(new Reply { Outcome = Outcome.Failed, Error = error });

    /// <summary>A backup without floors is still restored, because release 0.4.0 restores it.</summary>
    private void ReportUnreachableFloors()
    {
        const string Problem = "the floors of revisions and fencing tokens cannot be raised";
        const string Forwarded = $"{Problem} through a forwarded port; use the replicas' own addresses";
        if (summary.Origin is not null)
        {
            throw Failed(cluster.IsForwarded ? Forwarded
                : $"{Problem}, because no replica answers at its http-address; check `paxi status`, and run the "
                    + "command again");
        }

        if (cluster.IsForwarded)
        {
            context.Error.WriteLine($"warning: Fences may repeat those of the old cluster, because {Forwarded}.");
        }
    }

    private async Task<long> RaiseAsync(ClusterFloors floors, TimeSpan timeout, CancellationToken cancellation)
    {
        var (savedAt, now) = (summary.Origin?.Time, DateTimeOffset.UtcNow);
        var wanted = new RaiseFloors(
            ClusterFloors.FloorAboveLoss(Revision, savedAt, now), ClusterFloors.FloorAboveLoss(Fence, savedAt, now));
        try
        {
            return await floors.RaiseAsync(wanted, timeout, cancellation) ?? throw Failed(
                "the voters did not confirm the new floors of revisions and fencing tokens in time; "
                + (floors.Refusal ?? "check `paxi status`, and run the command again"));
        }
        catch (DeniedException denied)
        {
            context.Error.WriteLine("warning: Revisions and fences may repeat those of the old cluster, because the "
                + $"floors were not raised: {denied.Message}. To prevent that, restore into a new cluster with that "
                + "permission.");
            return 0;
        }
    }

    /// <summary>It refuses only a file that cannot fit, in a protocol where every replica stores every key.</summary>
    private async Task CheckQuotaAsync(CancellationToken cancellation)
    {
        if (cluster.IsForwarded || KnownProtocols.Named(cluster.Settings.Algorithm)?.Promises
            is not ({ OneLog: true } or { PlacementRules: true }))
        {
            return;
        }

        try
        {
            var status = await ClusterStatus.ReadAsync(cluster.Settings, cluster.Rest, cancellation);
            if (ReplicaQuota.All(status).MinBy(static one => one.Quota) is { } least && needs.Bytes > least.Quota)
            {
                throw Failed($"the keys and values of the file have {StoreQuota.Format(needs.Bytes)}, and the quota "
                    + $"of {least.Id} is {StoreQuota.Format(least.Quota)}; raise it with `paxi quota SIZE`");
            }
        }
        catch (DeniedException)
        {
            // A user who may write only some keys cannot read the quota. The replicas still enforce it.
        }
    }
}
