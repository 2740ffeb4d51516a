using System.Globalization;
using System.Text.Json;
using Akka.Configuration;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// Shows and changes the placement. Both are parameters of <c>/members</c>, because they have its permissions, and
/// because a path of its own would hide the key of that name.
/// </summary>
/// <param name="settings">The section <c>paxi</c>.</param>
/// <param name="changes">Who may change the placement.</param>
internal sealed class PlacementEndpoint(ReplicaAccess access, Config settings, Func<MemberChangeAccess> changes)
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

    public Task HandleAsync(HttpContext context, RestPath path) => AdminResponse.SendAsync(
        context, path, changes: path.Parameter(Parameter) is not null, () => ServeAsync(context, path),
        silence: $"replica {access.Self} did not answer in time");

    /// <summary>The body of a successful response.</summary>
    public static string Format(Epoch epoch, Config settings) =>
        JsonSerializer.Serialize(PlacementStatus.Of(epoch, settings), PlacementDocument.Json);

    private async Task<AdminResponse> ServeAsync(HttpContext context, RestPath path)
    {
        if (PlacementStatus.FindUnsupported(access.Algorithm, settings) is { } reason)
        {
            return AdminResponse.Conflict(reason);
        }

        var admin = new ReplicaAdmin(access.Replica, s_askTimeout, context.RequestAborted);
        var failure = path.Parameter(Parameter) is null ? null : await ChangeAsync(context, path, admin);
        return failure ?? AdminResponse.Json(Format((await admin.ReadEpochAsync()).Epoch, settings));
    }

    /// <returns>Null if the change is complete.</returns>
    private async Task<AdminResponse?> ChangeAsync(HttpContext context, RestPath path, ReplicaAdmin admin)
    {
        if (MembersEndpoint.WhyForbidden(context, changes()) is { } refusal)
        {
            return AdminResponse.Forbidden($"this counts as a membership change, and {refusal}");
        }

        if (MembersEndpoint.WaitOf(path, DefaultWait) is not { } timeout)
        {
            return AdminResponse.Invalid(MembersEndpoint.WaitUsage);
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
            return AdminResponse.Invalid(fault is not JsonException ? fault.Message
                : """POST a body such as {"fz":1,"fn":-1,"rules":[{"prefix":"ca/","zones":[1],"fz":0}]}""");
        }

        return AdminResponse.FailureOf(await admin.ChangePlacementAsync(placement, WasRead, timeout));

        bool WasRead(Epoch epoch) =>
            long.TryParse(path.Parameter(Parameter), CultureInfo.InvariantCulture, out var seen)
            && PlacementStatus.IsCurrent(seen, path.Parameter(DigestParameter), epoch, settings);
    }
}
