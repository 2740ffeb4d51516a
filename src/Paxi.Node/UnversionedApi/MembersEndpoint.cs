using System.Globalization;
using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Compatibility;
using Paxi.Actors.Epochs;
using Paxi.Actors.Epochs.Changes;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// <c>/members</c> lists the voters, and <c>/members?add=4.1,4.2&amp;remove=1.3</c> changes them. A change returns 200
/// if it is complete, 409 if it was not made, 503 if its outcome is unknown, and 202 if it is still in progress after
/// 2 s or the seconds in <c>wait</c>.
/// </summary>
/// <param name="changes">Who may change the members.</param>
internal sealed class MembersEndpoint(ReplicaAccess access, MemberChangeAccess changes)
{
    public const int MaxWaitSeconds = 3600;

    public static readonly string WaitUsage = $"use wait=S with 1 to {MaxWaitSeconds} seconds";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <summary>A proxy adds one of these. Its own address says nothing about where the request comes from.</summary>
    private static readonly string[] ProxyHeaders =
        ["Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"];

    public static bool Serves(string segment) => segment is "members";

    /// <summary>Whether the request changes the voters, leader, placement, floors or upgrade state.</summary>
    public static bool Changes(RestPath path) => Serves(path.Segment)
        && (path.Parameter("add") ?? path.Parameter("remove") ?? path.Parameter(LeaderTransfer.Parameter)
            ?? path.Parameter(FloorsEndpoint.Parameter) ?? path.Parameter("upgrade")
            ?? path.Parameter(PlacementEndpoint.Parameter) ?? path.Parameter("accept-loss")) is not null;

    /// <summary>Why <c>paxi.epochs.changes</c> forbids changes by this caller; null if it allows them.</summary>
    public static string? WhyForbidden(HttpContext context, MemberChangeAccess changes) =>
        !changes.Allows(context.Connection.RemoteIpAddress) ? changes.Refusal()
        : changes == MemberChangeAccess.Local
            && Array.Find(ProxyHeaders, context.Request.Headers.ContainsKey) is { } header
            ? $"a request through a proxy is not local (it has the header {header}): {changes.Refusal()}"
        : null;

    /// <summary>The response to a change that has ended; null if it is done.</summary>
    public static (int Code, string Text)? FailureOf(ChangeEnded ended) => ended.Outcome switch
    {
        ChangeOutcome.Done => null,
        ChangeOutcome.Refused => (StatusCodes.Status409Conflict, ended.Reason),
        _ => (StatusCodes.Status503ServiceUnavailable, ended.Reason),
    };

    public static (int Code, string Text) ResponseTo(ChangeEnded ended) =>
        FailureOf(ended) ?? (StatusCodes.Status200OK, MembersLine.Format(ended.Epoch.ToEpoch()));

    /// <summary>How long to hold the request for a change; null if the parameter <c>wait</c> is invalid.</summary>
    public static TimeSpan? WaitOf(RestPath path, TimeSpan byDefault) =>
        path.Parameter("wait") is not { } wait ? byDefault
        : Number(wait, MaxWaitSeconds) is int seconds and > 0 ? TimeSpan.FromSeconds(seconds)
        : null;

    public async Task HandleAsync(HttpContext context, RestPath path)
    {
        if (!Answers.Takes(context.Request.Method, Changes(path)))
        {
            await Answers.NotAKeyAsync(context, path.Segment, Changes(path));
            return;
        }

        if (path.Parameter(LeaderTransfer.Parameter) is not null)
        {
            var (code, text) = await LeaderTransfer.ServeAsync(context, path, access, changes);
            await Answers.TextAsync(context, code, text);
            return;
        }

        try
        {
            if (!Changes(path) && path.Parameter("lost") is { } zone)
            {
                await ReportLossAsync(context, zone);
                return;
            }

            if (!Changes(path))
            {
                var view =
                    await access.Replica.Ask<EpochView>(EpochRequest.Instance, RequestTimeout, context.RequestAborted);
                await Answers.TextAsync(context, StatusCodes.Status200OK, MembersLine.Format(view.ToEpoch()));
                return;
            }

            await ChangeAsync(context, path);
        }
        catch (AskTimeoutException)
        {
            await Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, "the replica does not answer");
        }
    }

    private static int? Number(string? text, int max) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number <= max
            ? number
            : null;

    /// <summary>Null if the parameters are invalid.</summary>
    public static object? ChangeOf(RestPath path) =>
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

    private async Task ReportLossAsync(HttpContext context, string text)
    {
        var answer = Number(text, ushort.MaxValue) is { } zone
            ? await access.Replica.Ask<object>(new LossQuery((ushort)zone), RequestTimeout, context.RequestAborted)
            : null;
        await (answer switch
        {
            LossReport report => Answers.TextAsync(context, StatusCodes.Status200OK, report.Text),
            ChangeEnded { Error: { } error } => Answers.TextAsync(context, StatusCodes.Status409Conflict, error),
            _ => Answers.TextAsync(context, StatusCodes.Status400BadRequest, "use /members?lost=ZONE with a number"),
        });
    }

    private async Task ChangeAsync(HttpContext context, RestPath path)
    {
        if (WhyForbidden(context, changes) is { } refusal)
        {
            await Answers.TextAsync(context, StatusCodes.Status403Forbidden, refusal);
            return;
        }

        if (ChangeOf(path) is not { } change)
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest,
                path.Parameter("upgrade") is not null ? "use /members?upgrade=finish, without another change"
                : path.Parameter("accept-loss") is null
                    ? "use /members?add=ID,ID&remove=ID,ID with IDs of the form zone.node"
                : $"use /members?accept-loss=ZONE&lock-ttl=S with at most {RemoveLostZone.MaxSeconds} seconds");
            return;
        }

        if (WaitOf(path, RequestTimeout) is not { } timeout)
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest, WaitUsage);
            return;
        }

        try
        {
            var ended = await access.Replica.Ask<ChangeEnded>(change, timeout, context.RequestAborted);
            var (code, text) = ResponseTo(ended);
            await Answers.TextAsync(context, code, text);
        }
        catch (AskTimeoutException)
        {
            await Answers.TextAsync(context, StatusCodes.Status202Accepted,
                "the change is in progress; /members shows the voters");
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
