using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Paxi.Node.Budgets;

namespace Paxi.Node.HttpCommon;

/// <summary>The plain-text responses, headers and method checks that the HTTP endpoints share.</summary>
internal static class Answers
{
    /// <summary>The content type of a stored value, whatever its bytes. A browser displays them as they are.</summary>
    public const string PlainText = "text/plain; charset=utf-8";

    /// <summary>
    /// Responses contain stored or requested data. Without this header, a browser could detect a script in them and run
    /// it on the origin of <c>/members</c> and <c>/crash</c>.
    /// </summary>
    public static void Protect(HttpContext context) => context.Response.Headers.XContentTypeOptions = "nosniff";

    /// <summary>Whether the method is GET or HEAD. For HEAD, Kestrel sends only the headers.</summary>
    public static bool IsGetOrHead(string method) => HttpMethods.IsGet(method) || HttpMethods.IsHead(method);

    /// <summary>
    /// Whether an admin path accepts the method. The original Paxi framework makes changes with GET; HEAD never changes
    /// anything.
    /// </summary>
    public static bool Takes(string method, bool changes) =>
        changes ? HttpMethods.IsGet(method) || HttpMethods.IsPost(method) : IsGetOrHead(method);

    /// <summary>Sends a line of text, or problem details if the request is for the versioned API.</summary>
    public static Task TextAsync(HttpContext context, int code, string text)
    {
        if (ApiVersion.IsConfirmed(context.Response))
        {
            return Problem.Of(code, text).SendAsync(context);
        }

        var body = Encoding.UTF8.GetBytes(text + "\n");
        context.Response.StatusCode = code;
        context.Response.ContentType = PlainText;
        context.Response.ContentLength = body.Length;
        return context.Response.Body.WriteAsync(body, context.RequestAborted).AsTask();
    }

    /// <summary>Answers 503 and closes the connection, which other callers may need.</summary>
    public static Task OverloadedAsync(HttpContext context, OverloadedException fault)
    {
        var problem = Problem.Of(fault);
        (context.Response.Headers.Connection, context.Response.Headers.RetryAfter) = ("close", "1");
        context.Response.Headers.ETag = default;
        problem.SetHeaders(context.Response);
        return ApiVersion.IsConfirmed(context.Response)
            ? problem.SendAsync(context)
            : TextAsync(context, problem.Status, $"not done, without effect: {problem.Detail}");
    }

    public static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// Answers 405: an admin path takes GET, or POST if it changes something. A key with such a name can be written and
    /// read with <c>POST /</c>.
    /// </summary>
    public static Task NotAKeyAsync(HttpContext context, string segment, bool changes = false)
    {
        context.Response.Headers.Allow = changes ? "GET, POST" : "GET, HEAD";
        return TextAsync(context, StatusCodes.Status405MethodNotAllowed,
            $"/{segment} is a reserved path that takes only GET{(changes ? " or POST" : "")}; "
            + "for a key with that name, use POST / with JSON");
    }
}
