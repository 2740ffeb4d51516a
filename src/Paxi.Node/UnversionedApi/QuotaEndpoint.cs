using System.Globalization;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Administration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// <c>/_paxi/quota?size=2g&amp;version=3</c> sets the quota of the cluster, for callers that may change its members.
/// The answer is 200 when the replica has taken the change, and 409 with the reason when it has not.
/// </summary>
internal sealed class QuotaEndpoint(ReplicaAccess access, Func<MemberChangeAccess> changes)
{
    public const string Path = "_paxi/quota";

    /// <summary>The size that returns each replica to its own default.</summary>
    public const string Default = "default";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Without the parameter the path names a key.</summary>
    public static bool Serves(RestPath path) => path.Segment == Path && path.Parameter("size") is not null;

    /// <param name="bytes">0 for <see cref="Default"/>.</param>
    public static bool TryParseSize(string text, out long bytes) =>
        StoreQuota.TryParse(text, out bytes) || text == Default;

    public Task HandleAsync(HttpContext context, RestPath path) =>
        AdminResponse.SendAsync(context, path, changes: true, () => ChangeAsync(context, path));

    private async Task<AdminResponse> ChangeAsync(HttpContext context, RestPath path)
    {
        if (MembersEndpoint.WhyForbidden(context, changes()) is { } refusal)
        {
            return AdminResponse.Forbidden(
                $"a quota change has the same restrictions as a membership change: {refusal}");
        }

        if (!TryParseSize(path.Parameter("size")!, out var bytes)
            || !long.TryParse(path.Parameter("version"), CultureInfo.InvariantCulture, out var version))
        {
            return AdminResponse.Invalid(
                $"use /{Path}?size=SIZE&version=N, with a size such as 2g or {Default}, and N one above the highest "
                + "quota_version in the /status of the replicas");
        }

        var admin = new ReplicaAdmin(access.Replica, Timeout, context.RequestAborted);
        return await admin.ChangeQuotaAsync(new ChangeQuota(version, bytes)) is { Error: { } error }
            ? AdminResponse.Conflict(error)
            : AdminResponse.Ok("the replica has accepted the change and is passing it to the others");
    }
}
