using System.Collections.Frozen;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Security;
using Paxi.Node.Etcd.Messages;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.Etcd;

/// <summary>Serves every method of etcd's API as <c>POST /v3/SERVICE/METHOD</c> with JSON.</summary>
internal sealed class JsonGateway(Dispatcher dispatcher, BrowserGuard browsers)
{
    private readonly FrozenDictionary<string, string> _grpcPaths = dispatcher.Methods
        .Where(static method => method.Descriptor.Service != Health.Descriptor)
        .SelectMany(static one => PathsOf(one.Descriptor).Select(path => KeyValuePair.Create(path, one.Path)))
        .ToFrozenDictionary(StringComparer.OrdinalIgnoreCase);

    public static bool Serves(HttpRequest request, out PathString path) =>
        request.Path.StartsWithSegments("/v3", out path) || request.Path.StartsWithSegments("/v3beta", out path);

    /// <param name="path">The part after the version.</param>
    public async Task HandleAsync(HttpContext http, PathString path)
    {
        http.Response.ContentType = "application/json";
        var responses = new JsonResponses(http.Response);
        var isStream = false;
        try
        {
            // Checked first, because a browser sends its client certificate for any page. Reads are refused too,
            // because a page could see their responses through DNS rebinding.
            if (browsers.RefuseChange(http.Request) is { } refusal && HttpMethods.IsPost(http.Request.Method))
            {
                throw Errors.Of(StatusCode.PermissionDenied, $"paxi: {refusal}");
            }

            using var call = HttpMethods.IsPost(http.Request.Method)
                ? dispatcher.Admit(http, _grpcPaths.GetValueOrDefault(path.Value ?? "", ""))
                : throw Errors.Unimplemented("the paths of the JSON gateway take only POST");
            Check(http, call);
            isStream = call.Target.Type != MethodType.Unary;
            await ServeAsync(http, call, responses);
        }
        catch (RpcException error)
        {
            await responses.WriteErrorAsync(error.Status, isStream);
        }
    }

    /// <summary>etcd names most paths after the service and the method.</summary>
    private static string[] PathsOf(MethodDescriptor method) => (method.Service.Name, method.Name) switch
    {
        ("KV", "Compact") => ["/kv/compaction"],
        ("Maintenance", "MoveLeader") => ["/maintenance/transfer-leadership"],
        ("Watch", _) => ["/watch"],
        ("Cluster", var name) => [$"/cluster/member/{name["Member".Length..]}"],
        ("Lease", var name) => [$"/lease/{name["Lease".Length..]}", $"/kv/lease/{name["Lease".Length..]}"],
        ("Auth", "AuthStatus") => ["/auth/status"],
        ("Auth", "UserList" or "UserGet") => [$"/auth/user/{method.Name["User".Length..]}"],
        ("Auth", "RoleList" or "RoleGet") => [$"/auth/role/{method.Name["Role".Length..]}"],
        var (service, name) => [$"/{service}/{name}"],
    };

    private void Check(HttpContext http, EtcdCall call)
    {
        // A login has its credentials in the body.
        var isAnonymous = call.Caller is null or { Name: Caller.AnonymousName }
            && call.Target.Descriptor.Name != "Authenticate";
        if (isAnonymous && browsers.RefuseHost(http.Request) is { } rebound)
        {
            throw Errors.Of(StatusCode.PermissionDenied, $"paxi: {rebound}");
        }

        if (RequestModifiers.Refuse(http) is { } unsupported)
        {
            throw Errors.Of(StatusCode.InvalidArgument, $"paxi: {unsupported.Reason}");
        }
    }

    private async Task ServeAsync(HttpContext http, EtcdCall call, JsonResponses responses)
    {
        var requests = new JsonRequests(http.Request.BodyReader, call.Target);
        (call.RequestStream, call.ResponseStream) = (requests, responses);
        var request = call.Target.Type == MethodType.DuplexStreaming ? null : await requests.ReadSingleAsync(
            http.Request.ContentLength, bytes => dispatcher.ReserveAsync(call, bytes, bytes));
        if (await dispatcher.ServeAsync(call, request) is { } response)
        {
            // The client actor may complete the call inline, and must not be held up by formatting.
            await Task.Yield();
            await responses.WriteOnlyAsync(response);
        }
    }
}
