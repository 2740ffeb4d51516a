using System.Collections.Frozen;
using System.Globalization;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Paxi.Actors.Security;

namespace Paxi.Node.Etcd;

/// <summary>From the path of a call to its method, past the guard. One look-up stands for the middleware of routing.</summary>
internal sealed class Dispatcher
{
    private const Rights AnyRight = Rights.All;

    private readonly FrozenDictionary<string, (RequestDelegate Serve, Rights AnyOf)> _methods;
    private readonly IServiceProvider _services;
    private readonly LeaderProbe _leader;
    private readonly CallGuard _guard;

    /// <param name="services">Has each service as a singleton.</param>
    public Dispatcher(IServiceProvider services, LeaderProbe leader, CallGuard guard)
    {
        (_services, _leader, _guard) = (services, leader, guard);
        var routes = new RouteList(services);
        routes.MapGrpcService<KvService>();
        routes.MapGrpcService<WatchService>();
        routes.MapGrpcService<LeaseService>();
        routes.MapGrpcService<LockService>();
        routes.MapGrpcService<ElectionService>();
        routes.MapGrpcService<ClusterService>();
        routes.MapGrpcService<MaintenanceService>();
        routes.MapGrpcService<AuthService>();
        _methods = routes.DataSources.SelectMany(static source => source.Endpoints).OfType<RouteEndpoint>().ToFrozenDictionary(
            static endpoint => endpoint.RoutePattern.RawText!,
            static endpoint => (endpoint.RequestDelegate!, AnyOf(endpoint.RoutePattern.RawText!.Split('/')[^1])),
            StringComparer.Ordinal);
    }

    public Task HandleAsync(HttpContext context)
    {
        var path = context.Request.Path.Value ?? "";
        var isServed = _methods.TryGetValue(path, out var method) && HttpMethods.IsPost(context.Request.Method);
        if (_guard.IsOn && _guard.Check(context, isServed ? method.AnyOf : AnyRight) is { } denial)
        {
            return RefuseAsync(context, denial);
        }

        // Else each call would get a scope of its own.
        context.RequestServices = _services;
        return !isServed ? RefuseAsync(context, Unserved.Error(path))
            : LeaderProbe.IsRequired(context) ? ServeWithLeaderAsync(context, method.Serve)
            : method.Serve(context);
    }

    /// <summary>The rights of which one lets a call in; the service asks for more where the request needs it.</summary>
    private static Rights AnyOf(string method) => method switch
    {
        "Authenticate" => Rights.None,
        "MemberList" => AnyRight,
        "Range" or "Txn" or "Watch" or "LeaseTimeToLive" or "LeaseLeases" or "Leader" or "Observe" or "Status" or "Alarm" or "Snapshot" =>
            Rights.Read,
        _ => Rights.Write,
    };

    /// <summary>As a response of headers alone.</summary>
    private static Task RefuseAsync(HttpContext context, RpcException error)
    {
        context.Response.ContentType = "application/grpc";
        context.Response.Headers.GrpcStatus = ((int)error.StatusCode).ToString(CultureInfo.InvariantCulture);
        context.Response.Headers.GrpcMessage = error.Status.Detail;
        return Task.CompletedTask;
    }

    private async Task ServeWithLeaderAsync(HttpContext context, RequestDelegate serve) =>
        await (await _leader.IsKnownAsync() ? serve(context) : RefuseAsync(context, Errors.NoLeader));

    private sealed class RouteList(IServiceProvider services) : IEndpointRouteBuilder
    {
        public IServiceProvider ServiceProvider => services;

        public ICollection<EndpointDataSource> DataSources { get; } = [];

        public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(services);
    }
}
