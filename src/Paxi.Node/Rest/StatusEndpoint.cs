using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Akka.Actor;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Membership;
using Paxi.Actors.Replicas;
using Paxi.Node.Monitoring;

namespace Paxi.Node.Rest;

/// <summary><c>/status</c> for people and scripts, <c>/health</c> for a load balancer, <c>/metrics</c> for Prometheus.</summary>
/// <param name="metrics">Null for those of the process alone.</param>
internal sealed class StatusEndpoint(ReplicaAccess access, ReplicaMetrics? metrics = null)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        WriteIndented = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.Never,
    };

    /// <summary>So long strangers get the same answer: however many ask, the replica has little to do for them.</summary>
    private static readonly TimeSpan ProbeAge = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private Task<bool>? _probe;
    private long _probed;

    public static bool Serves(string segment) => segment is "status" or "health" or "metrics";

    public async Task HandleAsync(HttpContext context, RestPath path)
    {
        if (!Answers.IsLook(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, path.Segment);
            return;
        }

        try
        {
            await (path.Segment switch
            {
                "metrics" => MetricsAsync(context),
                "health" => HealthAsync(context),
                _ => StatusAsync(context),
            });
        }
        catch (AskTimeoutException)
        {
            await Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, "the replica does not answer");
        }
    }

    /// <summary><c>/health</c> for who may not read: whether, and not why.</summary>
    public async Task ProbeAsync(HttpContext context)
    {
        if (!Answers.IsLook(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, "health");
            return;
        }

        Task<bool> probe;
        lock (_gate)
        {
            if (_probe is null || (_probe.IsCompleted && Stopwatch.GetElapsedTime(_probed) > ProbeAge))
            {
                (_probe, _probed) = (IsReadyAsync(), Stopwatch.GetTimestamp());
            }

            probe = _probe;
        }

        await (await probe.WaitAsync(context.RequestAborted)
            ? Answers.TextAsync(context, StatusCodes.Status200OK, "ok")
            : Answers.TextAsync(context, StatusCodes.Status503ServiceUnavailable, "not ready"));
    }

    private async Task<bool> IsReadyAsync()
    {
        try
        {
            var replica = await access.Replica.Ask<ReplicaStatus>(StatusRequest.Instance, Patience);
            return ReplicaHealth.WhyNot(replica, needsLeader: !access.ProposesAnywhere) is null;
        }
        catch (AskTimeoutException)
        {
            return false;
        }
    }

    private async Task MetricsAsync(HttpContext context)
    {
        await NodeMetrics.WriteAsync(context);
        await (metrics?.WriteAsync(context.Response.Body, context.RequestAborted) ?? Task.CompletedTask);
    }

    private async Task HealthAsync(HttpContext context)
    {
        var replica = await access.Replica.Ask<ReplicaStatus>(StatusRequest.Instance, Patience, context.RequestAborted);
        var missing = ReplicaHealth.WhyNot(replica, needsLeader: !access.ProposesAnywhere);
        await Answers.TextAsync(context, missing is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable, missing ?? "ok");
    }

    private async Task StatusAsync(HttpContext context)
    {
        var status = await ReadAsync(context.RequestAborted);
        context.Response.ContentType = "application/json";
        await JsonSerializer.SerializeAsync(context.Response.Body, status, Json, context.RequestAborted);
    }

    private async Task<NodeStatus> ReadAsync(CancellationToken cancellation)
    {
        var replica = await access.Replica.Ask<ReplicaStatus>(StatusRequest.Instance, Patience, cancellation);
        var members = await access.Membership.Ask<MembershipView>(MembershipQuery.Instance, Patience, cancellation);
        var leader = replica.Find(KernelRoles.Gateway, "leader");
        return new NodeStatus(
            access.Self.ToString(), access.Algorithm, replica.State.ToString().ToLowerInvariant(), replica.Reason,
            leader is null or "none" ? null : leader,
            replica.Find(KernelRoles.Gateway, "ballot"),
            [.. access.Members.Union(members.Members.Select(static member => member.Id)).Select(id =>
            {
                var seen = members.Members.FirstOrDefault(member => member.Id == id);
                return new MemberStatus(id.ToString(), seen?.Status.ToLowerInvariant() ?? "absent", seen?.Reachable ?? false);
            })],
            OwnershipStatus.Of(replica),
            replica.Roles.ToDictionary(role => role.Role, role => (IReadOnlyDictionary<string, string>)role.Values.ToDictionary(StringComparer.Ordinal)));
    }
}

/// <summary>The form of <c>/status</c>.</summary>
/// <param name="Ownership">Null where one leader proposes for all objects.</param>
internal sealed record NodeStatus(
    string Id,
    string Algorithm,
    string State,
    string Reason,
    string? Leader,
    string? Ballot,
    IReadOnlyList<MemberStatus> Members,
    OwnershipStatus? Ownership,
    IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Roles);

internal sealed record MemberStatus(string Id, string Cluster, bool Reachable);
