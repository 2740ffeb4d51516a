using System.Diagnostics;
using Microsoft.AspNetCore.Http;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// Reads the W3C <c>traceparent</c> header, so that a command's spans become children of the caller's.
/// </summary>
internal static class TraceHeaders
{
    private static readonly ActivitySource s_source = new(Actors.Clients.ClientTelemetry.Name);

    /// <summary>Starts the request's span. Returns null unless the caller traces and a listener exists.</summary>
    public static Activity? Continue(IHeaderDictionary headers) =>
        s_source.HasListeners() && ActivityContext.TryParse(headers.TraceParent, headers.TraceState, isRemote: true, out var caller)
            ? s_source.StartActivity("rest", ActivityKind.Server, caller)
            : null;
}
