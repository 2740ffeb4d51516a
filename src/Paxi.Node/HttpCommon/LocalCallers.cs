using Microsoft.AspNetCore.Http;
using Paxi.Actors.Remoting;
using Paxi.Actors.Security;

namespace Paxi.Node.HttpCommon;

/// <summary>Applies <see cref="OpenAccess"/> to the requests of the HTTP and etcd ports.</summary>
internal static class LocalCallers
{
    /// <summary>A proxy adds one of these. Its own address says nothing about where the request comes from.</summary>
    private static readonly string[] ProxyHeaders =
        ["Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"];

    /// <summary>Null if the request does not say that it came through a proxy.</summary>
    public static string? FindProxyHeader(HttpRequest request) => Array.Find(ProxyHeaders, request.Headers.ContainsKey);

    /// <summary>Why a replica without users refuses this request; null if it has users, or accepts it.</summary>
    /// <param name="anyOf">The permissions of which the request needs one.</param>
    public static string? WhyForbidden(HttpContext context, AccessRules rules, Permissions anyOf)
    {
        if (!rules.IsLocalOnly(anyOf))
        {
            return null;
        }

        if (context.Connection.RemoteIpAddress is not { } source || !LocalMachine.Has(source))
        {
            return OpenAccess.Refusal;
        }

        return FindProxyHeader(context.Request) is { } header ? ThroughProxy(header, OpenAccess.Refusal) : null;
    }

    public static string ThroughProxy(string header, string refusal) =>
        $"a request through a proxy is not local (it has the header {header}): {refusal}";
}
