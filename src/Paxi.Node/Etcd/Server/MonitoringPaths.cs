using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Security;
using Paxi.Node.HttpCommon;
using Paxi.Node.Monitoring;

namespace Paxi.Node.Etcd;

/// <summary>etcd's HTTP paths for its version, health and metrics. Only the metrics need a permission.</summary>
internal sealed class MonitoringPaths(Backend backend, CallGuard guard, EtcdMetrics metrics)
{
    private const string Version = $$"""
        {"etcdserver":"{{MaintenanceService.Version}}","etcdcluster":"{{MaintenanceService.Version}}"}
        """;

    private readonly HealthChecks _checks = new(backend.Probe, needsLeader: !backend.Access.ProposesAnywhere);
    private readonly BrowserGuard _browsers = backend.Browsers;

    public async Task HandleAsync(HttpContext http)
    {
        var path = http.Request.Path.Value;
        Caller? caller = null;
        try
        {
            if (guard.IsOn)
            {
                var needed = path == "/metrics" ? new(Permissions.Read | Permissions.Monitor) : MethodAccess.Open;
                caller = guard.Check(http, needed);
            }
        }
        catch (RpcException refusal) when (refusal.StatusCode == StatusCode.ResourceExhausted)
        {
            await Answers.TextAsync(http, StatusCodes.Status429TooManyRequests, refusal.Status.Detail);
            return;
        }
        catch (RpcException refusal)
        {
            var isUser = refusal.StatusCode == StatusCode.PermissionDenied;
            await Answers.TextAsync(
                http, isUser ? StatusCodes.Status403Forbidden : StatusCodes.Status401Unauthorized,
                "the metrics need the permission monitor; send a user's token as Authorization: Bearer TOKEN");
            return;
        }

        if (caller is null or { Name: Caller.AnonymousName } && _browsers.RefuseHost(http.Request) is { } rebound)
        {
            await Answers.TextAsync(http, StatusCodes.Status403Forbidden, rebound);
            return;
        }

        await ((Answers.IsGetOrHead(http.Request.Method) ? path : null) switch
        {
            "/version" => JsonAsync(http, StatusCodes.Status200OK, Version),
            "/health" => HealthAsync(http),
            "/metrics" => MetricsAsync(http),
            { } check when _checks.Serves(check) =>
                ReportAsync(http, await _checks.WhyFailingAsync(check, http.Request.Query)),
            _ => Answers.TextAsync(http, StatusCodes.Status404NotFound,
                "this port serves etcd's API: gRPC, POST /v3/..., and GET /version, /health, /livez, "
                + "/readyz and /metrics; the REST API has its own port"),
        });
    }

    private static Task ReportAsync(HttpContext http, string? reason) => reason is null
        ? Answers.TextAsync(http, StatusCodes.Status200OK, "ok")
        : Answers.TextAsync(http, StatusCodes.Status503ServiceUnavailable, reason);

    private static Task JsonAsync(HttpContext http, int code, string json)
    {
        http.Response.StatusCode = code;
        http.Response.ContentType = "application/json";
        http.Response.ContentLength = json.Length;
        return http.Response.WriteAsync(json);
    }

    private async Task HealthAsync(HttpContext http)
    {
        var reason = await _checks.WhyUnhealthyAsync(http.Request.Query);
        await (reason is null
            ? JsonAsync(http, StatusCodes.Status200OK, """{"health":"true","reason":""}""")
            : JsonAsync(
                http, StatusCodes.Status503ServiceUnavailable, $$"""{"health":"false","reason":"{{reason}}"}"""));
    }

    private async Task MetricsAsync(HttpContext http)
    {
        await NodeMetrics.WriteAsync(http);
        var status = await backend.Metrics.WriteAsync(http.Response.Body, http.RequestAborted);
        await metrics.WriteAsync(http.Response.Body, status, http.RequestAborted);
    }
}
