using System.Globalization;
using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// <c>/members</c> lists the voters, and <c>/members?add=4.1,4.2&amp;remove=1.3</c> changes them. A change returns 200
/// if it is complete, 409 if it was not made, 503 if its outcome is unknown, and 202 if it is still in progress after
/// 2 s or the seconds in <c>wait</c>.
/// </summary>
/// <param name="changes">Who may change the members.</param>
internal sealed class MembersEndpoint(ReplicaAccess access, Func<MemberChangeAccess> changes)
{
    public const int MaxWaitSeconds = 3600;

    public static readonly string WaitUsage = $"use wait=S with 1 to {MaxWaitSeconds} seconds";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    public static bool Serves(string segment) => segment is "members";

    /// <summary>Whether the request changes the voters, leader, placement, floors or upgrade state.</summary>
    public static bool Changes(RestPath path) => Serves(path.Segment)
        && (path.Parameter("add") ?? path.Parameter("remove") ?? path.Parameter(LeaderTransfer.Parameter)
            ?? path.Parameter(FloorsEndpoint.Parameter) ?? path.Parameter("upgrade")
            ?? path.Parameter(PlacementEndpoint.Parameter) ?? path.Parameter("accept-loss")) is not null;

    /// <summary>Why <c>paxi.epochs.changes</c> forbids changes by this caller; null if it allows them.</summary>
    public static string? WhyForbidden(HttpContext context, MemberChangeAccess changes) =>
        !changes.Allows(context.Connection.RemoteIpAddress) ? changes.Refusal()
        : changes == MemberChangeAccess.Local && LocalCallers.FindProxyHeader(context.Request) is { } header
            ? LocalCallers.ThroughProxy(header, changes.Refusal())
        : null;

    /// <summary>How long to hold the request for a change; null if the parameter <c>wait</c> is invalid.</summary>
    public static TimeSpan? WaitOf(RestPath path, TimeSpan byDefault) =>
        path.Parameter("wait") is not { } wait ? byDefault
        : Number(wait, MaxWaitSeconds) is int seconds and > 0 ? TimeSpan.FromSeconds(seconds)
        : null;

    public Task HandleAsync(HttpContext context, RestPath path) =>
        AdminResponse.SendAsync(context, path, Changes(path), () =>
        {
            var admin = new ReplicaAdmin(access.Replica, RequestTimeout, context.RequestAborted);
            return path.Parameter(LeaderTransfer.Parameter) is not null
                ? LeaderTransfer.ServeAsync(context, path, access, changes())
                : Changes(path) ? ChangeAsync(context, path, admin)
                : path.Parameter("lost") is { } zone ? ReportLossAsync(admin, zone)
                : ListAsync(admin);
        });

    private static int? Number(string? text, int max) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= max
            ? number
            : null;

    /// <summary>Null if the parameters are invalid.</summary>
    private static object? ChangeOf(RestPath path) =>
        !TryIds(path.Parameter("add"), out var add) || !TryIds(path.Parameter("remove"), out var remove) ? null
        : path.Parameter("upgrade") is { } step
            ? step == "finish" && add.Length + remove.Length == 0 && path.Parameter("accept-loss") is null
                ? FinishUpgrade.Instance
                : null
        : path.Parameter("accept-loss") is not { } lost ? new ChangeMembers(add, remove)
        : add.Length + remove.Length == 0 && Number(lost, ushort.MaxValue) is { } zone
            && Number(path.Parameter("lock-ttl"), RemoveLostZone.MaxSeconds) is { } seconds
            ? new RemoveLostZone((ushort)zone, TimeSpan.FromSeconds(seconds))
        : null;

    private static async Task<AdminResponse> ListAsync(ReplicaAdmin admin) =>
        AdminResponse.Ok(MembersLine.Format((await admin.ReadEpochAsync()).Epoch));

    private static async Task<AdminResponse> ReportLossAsync(ReplicaAdmin admin, string text) =>
        Number(text, ushort.MaxValue) is { } zone
            ? AdminResponse.Ok((await admin.ReadLossAsync(new LossQuery((ushort)zone))).Text)
            : AdminResponse.Invalid("use /members?lost=ZONE with a number");

    private async Task<AdminResponse> ChangeAsync(HttpContext context, RestPath path, ReplicaAdmin admin)
    {
        if (WhyForbidden(context, changes()) is { } refusal)
        {
            return AdminResponse.Forbidden(refusal);
        }

        if (ChangeOf(path) is not { } change)
        {
            return AdminResponse.Invalid(
                path.Parameter("upgrade") is not null ? "use /members?upgrade=finish, without another change"
                : path.Parameter("accept-loss") is null
                    ? "use /members?add=ID,ID&remove=ID,ID with IDs of the form zone.node"
                : $"use /members?accept-loss=ZONE&lock-ttl=S with at most {RemoveLostZone.MaxSeconds} seconds");
        }

        if (WaitOf(path, RequestTimeout) is not { } wait)
        {
            return AdminResponse.Invalid(WaitUsage);
        }

        try
        {
            var ended = await admin.ChangeEpochAsync(change, wait);
            return AdminResponse.FailureOf(ended) ?? AdminResponse.Ok(MembersLine.Format(ended.Epoch.ToEpoch()));
        }
        catch (AskTimeoutException)
        {
            return AdminResponse.Accepted("the change is in progress; /members shows the voters");
        }
    }

    private static bool TryIds(string? text, out ReplicaId[] ids)
    {
        var found = new List<ReplicaId>();
        foreach (var word in (text ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!ReplicaId.TryParse(word, out var id))
            {
                ids = [];
                return false;
            }

            found.Add(id);
        }

        ids = [.. found];
        return true;
    }
}
