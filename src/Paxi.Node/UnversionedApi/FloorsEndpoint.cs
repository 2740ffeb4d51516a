using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>A replica's floors (see ClockFloor.cs) and placement, which a backup saves and a restore checks.</summary>
/// <param name="Configured">The replica's <c>store.revision-floor</c>.</param>
/// <param name="CanRaise">Whether this replica is a voter of an epoch that can store floors.</param>
/// <param name="Placement">Null with <c>grid.rows = on</c>, and with other quorums than the grid.</param>
internal sealed record FloorsStatus(
    long Epoch, long Revision, long Fence, long Configured, bool CanRaise, PlacementDocument? Placement)
{
    /// <summary>The voters of the epoch, including the old ones of a joint epoch.</summary>
    public IReadOnlyList<string> Voters { get; init; } = [];

    /// <param name="settings">The section <c>paxi</c>.</param>
    /// <param name="hasGrid">Whether the settings describe the quorums of an epoch without a placement.</param>
    public static FloorsStatus Of(ReplicaId self, PlacementAnswer answer, Config settings, bool hasGrid)
    {
        var epoch = answer.Epoch;
        var hasFlexibleGrid = hasGrid && !settings.GetBoolean("grid.rows");
        var placement = PlacementDocument.InForce(epoch)
            ?? (hasFlexibleGrid ? PlacementDocument.Of(PlacementSettings.Grid(settings), []) : null);

        // A replica of 1f541300 may serve in an epoch whose format has no floors.
        var hasFloors = epoch.Level > 0 || epoch.HasPlacement;
        return new FloorsStatus(
            epoch.Number, epoch.Generation.RevisionFloor, epoch.Generation.FenceFloor,
            settings.GetLong(StoreBodies.RevisionFloorSetting),
            hasFloors && epoch.Voters.Contains(self), placement)
        {
            Voters = [.. epoch.Voters.Union(epoch.Before).Select(static voter => voter.ToString())],
        };
    }
}

/// <summary>
/// Shows and raises the floors of revisions and fencing tokens. Like a bump of the revision, raising them needs the
/// permission <c>members</c>, and is not restricted by <c>epochs.changes</c>, because it changes no quorum.
/// </summary>
/// <param name="settings">The section <c>paxi</c>.</param>
internal sealed class FloorsEndpoint(ReplicaAccess access, Config settings)
{
    public const string Parameter = "floors";

    private const string ReadPath = "/members?with=floors";

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(2);

    public static bool Serves(RestPath path) => path.Parameter(Parameter) is not null
        || (path.Parameter("with") == Parameter && !MembersEndpoint.Changes(path));

    public Task HandleAsync(HttpContext context, RestPath path) => AdminResponse.SendAsync(
        context, path, changes: path.Parameter(Parameter) is not null,
        () => ServeAsync(new(access.Replica, s_askTimeout, context.RequestAborted), path.Parameter(Parameter)),
        silence: $"replica {access.Self} did not answer in time");

    private static long? Floor(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var floor)
        && floor <= StoreLimits.MaxBumpedRevision ? floor : null;

    private static async Task<AdminResponse> RaiseAsync(ReplicaAdmin admin, RaiseFloors floors)
    {
        var warning = ClockFloor.PrecisionWarning("the floor", Math.Max(floors.Revision, floors.Fence));
        var suffix = warning is null ? "" : $"; warning: {warning}";
        try
        {
            if (await admin.ChangeEpochAsync(floors) is { Outcome: ChangeOutcome.Refused } refused)
            {
                return AdminResponse.Conflict(refused.Reason + suffix);
            }
        }
        catch (AskTimeoutException)
        {
            // The replica may still process the request.
        }

        return AdminResponse.Accepted($"requested; {ReadPath} shows the result{suffix}");
    }

    /// <param name="wanted">Null to show the floors.</param>
    private async Task<AdminResponse> ServeAsync(ReplicaAdmin admin, string? wanted)
    {
        var promises = KnownProtocols.Find(access.Algorithm).Promises;
        if (!promises.ErasesKeys)
        {
            return AdminResponse.Conflict(
                $"the cluster runs {access.Algorithm}, which stores no floors; they need algorithm = wpaxos");
        }

        if (wanted is null)
        {
            var status = FloorsStatus.Of(access.Self, await admin.ReadEpochAsync(), settings, promises.PlacementRules);
            return AdminResponse.Json(JsonSerializer.Serialize(status, PlacementDocument.Json));
        }

        return Array.ConvertAll(wanted.Split(','), Floor) is [{ } revision, { } fence]
            ? await RaiseAsync(admin, new RaiseFloors(revision, fence))
            : AdminResponse.Invalid(
                $"use /members?{Parameter}=REVISION,FENCE with numbers from 0 to {StoreLimits.MaxBumpedRevision}");
    }
}
