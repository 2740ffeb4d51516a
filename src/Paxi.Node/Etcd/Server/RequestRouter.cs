using Microsoft.AspNetCore.Http;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Etcd;

/// <summary>Passes each request of the port to gRPC, the JSON gateway or the paths for monitoring.</summary>
internal sealed class RequestRouter(
    IServiceProvider services, GrpcAdmission grpc, JsonGateway gateway, MonitoringPaths monitoring)
{
    /// <param name="grpcServer">The rest of the pipeline.</param>
    public async Task HandleAsync(HttpContext http, RequestDelegate grpcServer)
    {
        try
        {
            if (GrpcAdmission.Serves(http.Request))
            {
                // All services are singletons, so a call needs no scope.
                http.RequestServices = services;
                await grpc.HandleAsync(http, grpcServer);
                return;
            }

            Answers.Protect(http);
            await (JsonGateway.Serves(http.Request, out var path)
                ? gateway.HandleAsync(http, path)
                : monitoring.HandleAsync(http));
        }
        catch (Exception fault) when (fault is IOException or OperationCanceledException)
        {
            // The client has gone, or its body is not valid HTTP. Kestrel would log a stack trace for each.
            http.Abort();
        }
    }
}
