using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Epochs.KeyGenerations;
using Paxi.Actors.Epochs.Messages;
using Paxi.Core.Commands;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Remoting.Configuration;
using Paxi.Shared;

namespace Paxi.Node.UnversionedApi;

/// <summary>A replica's floors (see ClockFloor.cs) and placement, which a backup saves and a restore checks.</summary>
/// <param name="Configured">The replica's <c>store.revision-floor</c>.</param>
/// <param name="CanRaise">Whether this replica is a voter of an epoch that can store floors.</param>
/// <param name="Placement">Null with <c>grid.rows = on</c>.</param>
internal sealed record FloorsStatus(
    long Epoch, long Revision, long Fence, long Configured, bool CanRaise, PlacementDocument? Placement)
{
    /// <inheritdoc cref="PlacementAnswer.RaisesExistingKeys"/>
    public bool RaisesExistingKeys { get; init; }

    /// <summary>The voters of the epoch, including the old ones of a joint epoch. Empty up to release 0.5.0.</summary>
    public IReadOnlyList<string> Voters { get; init; } = [];

    /// <summary>Null for another text, such as the list of voters with which earlier releases answer.</summary>
    public static FloorsStatus? Parse(string? text)
    {
        try
        {
            return text is ['{', ..] ? JsonSerializer.Deserialize<FloorsStatus>(text, PlacementDocument.Json) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>
/// Shows and raises the floors of revisions and fencing tokens. Like a bump of the revision, raising them needs the
/// permission <c>members</c>, and is not restricted by <c>epochs.changes</c>, because it changes no quorum.
/// </summary>
/// <param name="settings">The section <c>paxi</c>.</param>
internal sealed class FloorsEndpoint(ReplicaAccess access, Config settings)
{
    public const string ReadPath = "/members?with=floors";
    public const string Parameter = "floors";

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(2);

    public static bool Serves(RestPath path) => path.Parameter(Parameter) is not null
        || (path.Parameter("with") == Parameter && !MembersEndpoint.Changes(path));

    public static string PathOf(RaiseFloors floors) =>
        FormattableString.Invariant($"/members?{Parameter}={floors.Revision},{floors.Fence}");

    /// <summary>Null if the value of <see cref="Parameter"/> is invalid.</summary>
    public static RaiseFloors? ChangeOf(string text) =>
        Array.ConvertAll(text.Split(','), Floor) is [{ } revision, { } fence] ? new RaiseFloors(revision, fence) : null;

    /// <param name="ended">Null if the replica has not answered.</param>
    public static (int Code, string Text) ResponseTo(ChangeEnded? ended) => ended is { Outcome: ChangeOutcome.Refused }
        ? (StatusCodes.Status409Conflict, ended.Reason)
        : (StatusCodes.Status202Accepted, $"requested; {ReadPath} shows the result");

    /// <summary>The body of <see cref="ReadPath"/>.</summary>
    public static string Format(ReplicaId self, PlacementAnswer answer, Config settings) => JsonSerializer.Serialize(
        StatusOf(self, answer.Epoch, settings) with { RaisesExistingKeys = answer.RaisesExistingKeys },
        PlacementDocument.Json);

    public Task HandleAsync(HttpContext context, RestPath path)
    {
        var wanted = path.Parameter(Parameter);
        if (!Answers.Takes(context.Request.Method, changes: wanted is not null))
        {
            return Answers.NotAKeyAsync(context, path.Segment, changes: wanted is not null);
        }

        if (!KnownProtocols.Find(access.Algorithm).Promises.PlacementRules)
        {
            return Answers.TextAsync(context, StatusCodes.Status409Conflict,
                $"the cluster runs {access.Algorithm}, which stores no floors; they need algorithm = wpaxos");
        }

        if (wanted is null)
        {
            return ShowAsync(context);
        }

        if (ChangeOf(wanted) is not { } floors)
        {
            return Answers.TextAsync(context, StatusCodes.Status400BadRequest,
                $"use /members?{Parameter}=REVISION,FENCE with numbers from 0 to {StoreLimits.MaxBumpedRevision}");
        }

        return RaiseAsync(context, floors);
    }

    private static long? Floor(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var floor)
        && floor <= StoreLimits.MaxBumpedRevision ? floor : null;

    private async Task RaiseAsync(HttpContext context, RaiseFloors floors)
    {
        ChangeEnded? ended = null;
        try
        {
            ended = await access.Replica.Ask<ChangeEnded>(floors, s_askTimeout, context.RequestAborted);
        }
        catch (AskTimeoutException)
        {
            // The replica may still process the request.
        }

        var (code, text) = ResponseTo(ended);
        var warning = ClockFloor.PrecisionWarning("the floor", Math.Max(floors.Revision, floors.Fence));
        await Answers.TextAsync(context, code, warning is null ? text : $"{text}; warning: {warning}");
    }

    private async Task ShowAsync(HttpContext context)
    {
        try
        {
            var answer = await access.Replica.Ask<PlacementAnswer>(
                PlacementRequest.Instance, s_askTimeout, context.RequestAborted);
            context.Response.ContentType = "application/json";
            await context.Response.WriteAsync(Format(access.Self, answer, settings), context.RequestAborted);
        }
        catch (AskTimeoutException)
        {
            await Answers.TextAsync(
                context, StatusCodes.Status503ServiceUnavailable, $"replica {access.Self} did not answer in time");
        }
    }

    private static FloorsStatus StatusOf(ReplicaId self, Epoch epoch, Config settings)
    {
        var placement = (epoch.IsJoint ? epoch.PlacementBefore : epoch.Placement) is { } stored
            ? PlacementDocument.Of(stored)
            : settings.GetBoolean("grid.rows") ? null
            : PlacementDocument.Of(PlacementSettings.Read(settings)) with { Rules = [] };
        return new FloorsStatus(
            epoch.Number, epoch.Generation.RevisionFloor, epoch.Generation.FenceFloor,
            settings.GetLong(StoreBodies.RevisionFloorSetting),
            RaiseFloors.IsPossibleIn(epoch) && epoch.Voters.Contains(self), placement)
        {
            Voters = [.. epoch.Voters.Union(epoch.Before).Select(static voter => voter.ToString())],
        };
    }
}
