using Microsoft.AspNetCore.Http;
using Paxi.Actors.Discovery;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// Serves the <see cref="ClusterInfo"/>. It is a parameter of <c>/members</c>, since every other path is a key.
/// </summary>
internal sealed class ClusterInfoEndpoint(Func<ClusterInfo> info)
{
    public const string Path = "/members?with=configuration";

    public static bool Serves(HttpRequest request, RestPath path) => MembersEndpoint.Serves(path.Segment)
        && Answers.IsGetOrHead(request.Method) && path.Parameter("with") == "configuration"
        && !MembersEndpoint.Changes(path);

    public Task HandleAsync(HttpContext context)
    {
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync(info().ToJson() + "\n", context.RequestAborted);
    }
}
