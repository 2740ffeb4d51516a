using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Epochs;
using Paxi.Actors.Epochs.Messages;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Remoting.Configuration;
using Paxi.Shared;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// Shows and changes the placement. Both are parameters of <c>/members</c>, because they have its permissions, and
/// because an earlier release would take any other path for a key and store the request.
/// </summary>
/// <param name="settings">The section <c>paxi</c>.</param>
internal sealed class PlacementEndpoint(ReplicaAccess access, Config settings)
{
    public const string ReadPath = "/members?with=placement";

    /// <summary>Its value is the epoch that the caller has read, so that it does not undo a later change.</summary>
    public const string Parameter = "placement";

    /// <summary>The optional <see cref="PlacementStatus.Digest"/> that the caller has read.</summary>
    public const string DigestParameter = "digest";

    private const int MaxBodyBytes = 256 << 10;

    private static readonly TimeSpan s_askTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The time for a change and its rollback. A state transfer in progress may take longer.</summary>
    private TimeSpan DefaultWait => EpochOptions.Create(settings).ChangeTimeout + TimeSpan.FromSeconds(10);

    public static bool Serves(RestPath path) => path.Parameter(Parameter) is not null
        || (path.Parameter("with") == Parameter && !MembersEndpoint.Changes(path));

    public async Task HandleAsync(HttpContext context, RestPath path)
    {
        var basis = path.Parameter(Parameter);
        if (!Answers.Takes(context.Request.Method, changes: basis is not null))
        {
            await Answers.NotAKeyAsync(context, path.Segment, changes: basis is not null);
            return;
        }

        try
        {
            var failure = FindUnsupported() is { } reason ? (StatusCodes.Status409Conflict, reason)
                : basis is null ? null
                : await ChangeAsync(context, path, basis);
            await (failure is var (code, text) ? Answers.TextAsync(context, code, text) : ShowAsync(context));
        }
        catch (AskTimeoutException)
        {
            await Answers.TextAsync(
                context, StatusCodes.Status503ServiceUnavailable, $"replica {access.Self} did not answer in time");
        }
    }

    private string? FindUnsupported() =>
        !KnownProtocols.Find(access.Algorithm).Promises.PlacementRules
            ? $"the cluster runs {access.Algorithm}, which has no placement rules; they need algorithm = wpaxos"
            : settings.GetBoolean("grid.rows") ? "the cluster has grid.rows = on, and placement rules need it off"
            : null;

    private async Task ShowAsync(HttpContext context)
    {
        var status = StatusOf(await EpochAsync(context));
        context.Response.ContentType = "application/json";
        await JsonSerializer.SerializeAsync(
            context.Response.Body, status, PlacementDocument.Json, context.RequestAborted);
    }

    private PlacementStatus StatusOf(Epoch epoch)
    {
        var configured = PlacementSettings.Read(settings);
        var grid = new Placement(configured.ZoneFaults, configured.NodeFaults, []);
        var newest = PlacedVoters.Of(epoch.Voters, epoch.Placement ?? grid);
        return new PlacementStatus(
            epoch.Number, epoch.Identity?.ToString(),
            epoch.IsJoint ? PlacedVoters.Of(epoch.Before, epoch.PlacementBefore ?? grid) : newest,
            epoch.IsJoint ? newest : null,
            epoch.HasPlacement, epoch.HasPlacement && settings.GetTimeSpan("lease.duration") > TimeSpan.Zero)
        {
            Homes = HomeZones.Read(settings).Zones,
        };
    }

    /// <returns>Null if the change is complete.</returns>
    private async Task<(int Code, string Text)?> ChangeAsync(HttpContext context, RestPath path, string basis)
    {
        if (MembersEndpoint.WhyForbidden(context, MemberChanges.Read(settings)) is { } refusal)
        {
            return (StatusCodes.Status403Forbidden, $"this counts as a membership change, and {refusal}");
        }

        if (MembersEndpoint.WaitOf(path, DefaultWait) is not { } timeout)
        {
            return (StatusCodes.Status400BadRequest, MembersEndpoint.WaitUsage);
        }

        Placement placement;
        try
        {
            var body = await Files.ReadAsync(context.Request.Body, "the body", MaxBodyBytes, context.RequestAborted);
            placement = JsonSerializer.Deserialize<PlacementDocument>(body.Span, PlacementDocument.Json)?.ToPlacement()
                ?? throw new JsonException();
        }
        catch (Exception fault) when (fault is JsonException or UsageException or ArgumentException)
        {
            return (StatusCodes.Status400BadRequest, fault is not JsonException ? fault.Message
                : """POST a body such as {"fz":1,"fn":-1,"rules":[{"prefix":"ca/","zones":[1],"fz":0}]}""");
        }

        var epoch = await EpochAsync(context);

        // A sweep of deleted keys advances the epoch but keeps the voters and rules, so it is not a conflict.
        var earliest = path.Parameter(DigestParameter) == StatusOf(epoch).Digest() ? 0
            : epoch.Number - (epoch.Generation.SweptEpoch == epoch.Number ? 1 : 0);
        if (!long.TryParse(basis, CultureInfo.InvariantCulture, out var seen) || seen < earliest || seen > epoch.Number)
        {
            return (StatusCodes.Status409Conflict,
                $"the cluster is now in epoch {epoch.Number}, so nothing was changed; try again");
        }

        var ended = await access.Replica.Ask<ChangeEnded>(
            new ChangePlacement(placement), timeout, context.RequestAborted);
        return MembersEndpoint.FailureOf(ended);
    }

    private async Task<Epoch> EpochAsync(HttpContext context) =>
        (await access.Replica.Ask<PlacementAnswer>(PlacementRequest.Instance, s_askTimeout, context.RequestAborted))
        .Epoch;
}
