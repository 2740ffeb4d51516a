using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// Ensures that an HTTP/1.1 connection serves another request only after the previous body was read to its end. Kestrel
/// discards an unread body only while the client is connected. Otherwise it parses the body as the next request, so
/// text in a value could be executed.
/// </summary>
internal static class RequestBodyDrain
{
    /// <summary>How long the rest of a body may take after the response.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public static RequestDelegate Around(RequestDelegate handler) =>
        context => HasUnreadBody(context) ? ServeAsync(context, handler) : handler(context);

    /// <summary>The trailers become available at the end of every body, even if there are none.</summary>
    private static bool HasUnreadBody(HttpContext context) => !HttpProtocol.IsHttp2(context.Request.Protocol)
        && context.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody
        && !context.Request.CheckTrailersAvailable();

    private static async Task ServeAsync(HttpContext context, RequestDelegate handler)
    {
        try
        {
            await handler(context);
            if (HasUnreadBody(context) && context.Response.Headers.Connection != "close")
            {
                await DiscardAsync(context);
            }
        }
        finally
        {
            if (HasUnreadBody(context))
            {
                // A response header would not work, because no response starts on a closed connection.
                context.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose();
            }
        }
    }

    private static async Task DiscardAsync(HttpContext context)
    {
        try
        {
            await context.Response.CompleteAsync();
            using var timeout = new CancellationTokenSource(Timeout);
            await context.Request.BodyReader.CopyToAsync(Stream.Null, timeout.Token);
        }
        catch (IOException fault) when (BadBody.Of(fault) is not null)
        {
            // The body is malformed or too long. The client still gets the response.
        }
        catch (Exception fault) when (fault is IOException or OperationCanceledException or InvalidOperationException)
        {
            // After a failed read, Kestrel's own attempt to read the body would log an error.
            context.Abort();
        }
    }
}
