using System.Diagnostics;
using Microsoft.AspNetCore.Http;

namespace Paxi.Node.Rest;

/// <summary>The header <c>traceparent</c> of W3C Trace Context, by which the spans of a command stand below its caller's.</summary>
internal static class TraceHeaders
{
    private static readonly ActivitySource s_source = new(Actors.Clients.ClientTelemetry.Name);

    /// <summary>The span of the request, which is current from now on; null unless the caller traces and somebody listens.</summary>
    public static Activity? Continue(IHeaderDictionary headers) =>
        s_source.HasListeners() && ActivityContext.TryParse(headers.TraceParent, headers.TraceState, isRemote: true, out var caller)
            ? s_source.StartActivity("rest", ActivityKind.Server, caller)
            : null;
}
