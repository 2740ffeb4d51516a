using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// The headers that change what the body or the method of a request means. No route supports them, and one that ignored
/// them would store a fragment or compressed bytes as the value, or write when it was asked to read.
/// </summary>
internal static class RequestModifiers
{
    private const string Identity = "identity";

    private static readonly string[] MethodOverrides = ["X-HTTP-Method-Override", "X-HTTP-Method", "X-Method-Override"];

    /// <summary>Returns null if the request has no such header. It may add a header to the response.</summary>
    public static BadBody? Refuse(HttpContext context)
    {
        var (method, headers) = (context.Request.Method, context.Request.Headers);

        // A GET that stands for a write must not get 200 either.
        foreach (var name in MethodOverrides)
        {
            if (!HasOnly(headers[name], method))
            {
                return Unsupported(name, "send the request with that method");
            }
        }

        if (Answers.IsGetOrHead(method))
        {
            return null;
        }

        // RFC 9110, section 14.5.
        if (headers.ContentRange.Count > 0)
        {
            return Unsupported(HeaderNames.ContentRange, "send the whole body in one request");
        }

        // Kestrel removes the chunks, and passes on any other coding.
        if (!HasOnly(headers.TransferEncoding, "chunked"))
        {
            return Unsupported($"a {HeaderNames.TransferEncoding} other than chunked", "send the body uncompressed");
        }

        // RFC 9110, section 15.5.16.
        if (!HasOnly(headers.ContentEncoding, Identity)
            && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != false)
        {
            context.Response.Headers.AcceptEncoding = Identity;
            return Unsupported(
                HeaderNames.ContentEncoding, "send the body uncompressed, or omit the header to store its bytes",
                StatusCodes.Status415UnsupportedMediaType);
        }

        return null;
    }

    private static bool HasOnly(StringValues header, string value) => header.Count == 0 || header.ToString()
        .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        .All(item => item.Equals(value, StringComparison.OrdinalIgnoreCase));

    private static BadBody Unsupported(string what, string remedy, int status = StatusCodes.Status400BadRequest) =>
        new(status, $"{what} is not supported, so nothing was done; {remedy}");
}
