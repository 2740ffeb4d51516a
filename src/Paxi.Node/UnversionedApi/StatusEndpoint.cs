using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.Monitoring;

namespace Paxi.Node.UnversionedApi;

/// <summary>Serves <c>/status</c>, <c>/health</c> for load balancers, and <c>/metrics</c> for Prometheus.</summary>
/// <param name="metrics">Null to export only the metrics of the process.</param>
internal sealed class StatusEndpoint(ReplicaAccess access, ReplicaMetrics? metrics = null)
{
    private const string VoterHeader = "Paxi-Voter";

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(3);

    private readonly HealthProbe _probe = new(access);

    public static bool Serves(string segment) => segment is "status" or "health" or "metrics";

    /// <summary>The body of <c>/status</c>.</summary>
    public static string Format(StatusReport report) =>
        JsonSerializer.Serialize(NodeStatus.Of(report), StatusJson.Default.NodeStatus);

    public Task HandleAsync(HttpContext context, RestPath path) =>
        path.Segment == "metrics" && Answers.IsGetOrHead(context.Request.Method)
            ? MetricsAsync(context)
            : AdminResponse.SendAsync(context, path, changes: false, () =>
            {
                var admin = new ReplicaAdmin(access.Replica, StatusTimeout, context.RequestAborted);
                return path.Segment == "health" ? HealthAsync(context, admin) : StatusAsync(admin);
            });

    /// <summary>Serves <c>/health</c> without the reason, for a caller that lacks the permission to see it.</summary>
    public async Task ProbeAsync(HttpContext context)
    {
        if (!Answers.IsGetOrHead(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, "health");
            return;
        }

        await (await _probe.IsReadyAsync().WaitAsync(context.RequestAborted)
            ? Answers.TextAsync(context, StatusCodes.Status200OK, "ok")
            : Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, "not ready"));
    }

    private async Task MetricsAsync(HttpContext context)
    {
        await NodeMetrics.WriteAsync(context);
        await (metrics?.WriteAsync(context.Response.Body, context.RequestAborted) ?? Task.CompletedTask);
    }

    private async Task<AdminResponse> HealthAsync(HttpContext context, ReplicaAdmin admin)
    {
        var status = (await admin.ReadRolesAsync()).Parse();
        var missing = status.FindProblem(needsLeader: !access.ProposesAnywhere)?.Message;
        if (status.HasVote is { } hasVote)
        {
            context.Response.Headers[VoterHeader] = hasVote ? "true" : "false";
        }

        return missing is null ? AdminResponse.Ok("ok") : AdminResponse.Unavailable(missing);
    }

    private async Task<AdminResponse> StatusAsync(ReplicaAdmin admin) => AdminResponse.Json(
        Format(await admin.ReadStatusAsync(access.Algorithm, access.Members, access.Membership, access.Epoch)));
}

/// <summary>The JSON body of <c>/status</c>.</summary>
/// <param name="Ownership">Null unless each key has its own owner.</param>
internal sealed record NodeStatus(
    string Id,
    string Algorithm,
    string State,
    string Reason,
    string? Leader,
    string? Ballot,
    IReadOnlyList<MemberStatus> Members,
    OwnershipStatus? Ownership,
    IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Roles)
{
    /// <summary>The version of the replica's program; null if it reports none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Release { get; init; }

    /// <summary>Whether the protocol has no leader, for clients that do not know the protocol.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Leaderless { get; init; }

    /// <summary>Null unless the epoch has one. In a joint epoch, this is the new placement.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PlacementDocument? Placement { get; init; }

    public static NodeStatus Of(StatusReport report)
    {
        var replica = report.Replica;
        var status = replica.Parse();
        return new NodeStatus(
            replica.Id.ToString(), report.Algorithm, replica.State.ToString().ToLowerInvariant(), replica.Reason,
            status.Gateway.Leader?.ToString(), status.Gateway.Ballot?.ToString(),
            [.. report.Members.Select(static one => new MemberStatus(one.Id.ToString(), one.Cluster, one.Reachable))],
            OwnershipStatus.Of(status),
            replica.Roles.ToDictionary(
                role => role.Role,
                role => (IReadOnlyDictionary<string, string>)role.Values.ToDictionary(StringComparer.Ordinal)))
        {
            Release = report.Release,
            Leaderless = ClusterOrder.IsLeaderless(report.Algorithm),
            Placement = PlacementDocument.Of(report.Epoch),
        };
    }

    /// <summary>Parses a document that a replica has sent. An unknown state counts as stopped.</summary>
    public ParsedStatus Parse() => new ReplicaStatus(
        ReplicaId.TryParse(Id, out var id) ? id : default,
        Enum.TryParse<ReplicaState>(State, ignoreCase: true, out var state) ? state : ReplicaState.Stopped,
        Reason,
        [
            .. Roles.Select(static role => new RoleStatus(role.Key, role.Value?.ToArray() ?? [])),
            new(KernelRoles.Gateway, [new(StatusKeys.Leader, Leader ?? ""), new(StatusKeys.Ballot, Ballot ?? "")]),
        ]).Parse();
}

internal sealed record MemberStatus(string Id, string Cluster, bool Reachable);
