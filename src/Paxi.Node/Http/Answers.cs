using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;

namespace Paxi.Node.Rest;

internal static class Answers
{
    /// <summary>The type of a stored value. Any bytes are that; a browser shows them as they are.</summary>
    public const string PlainText = "text/plain; charset=utf-8";

    /// <summary>
    /// Answers hold what somebody stored or asked for. Without this a browser would look into them for something that it can run, and run it on the origin of <c>/members</c> and <c>/crash</c>.
    /// </summary>
    public static void Protect(HttpContext context) => context.Response.Headers.XContentTypeOptions = "nosniff";

    /// <summary>GET, or HEAD, of whose answer Kestrel sends the headers alone.</summary>
    public static bool IsLook(string method) => HttpMethods.IsGet(method) || HttpMethods.IsHead(method);

    /// <summary>Whether an operator's path takes the method. Paxi changes things by GET; a HEAD never does.</summary>
    public static bool Takes(string method, bool changes) => changes ? HttpMethods.IsGet(method) || HttpMethods.IsPost(method) : IsLook(method);

    public static Task TextAsync(HttpContext context, int code, string text)
    {
        var body = Encoding.UTF8.GetBytes(text + "\n");
        context.Response.StatusCode = code;
        context.Response.ContentType = PlainText;
        context.Response.ContentLength = body.Length;
        return context.Response.Body.WriteAsync(body, context.RequestAborted).AsTask();
    }

    public static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// A path that is the operator's is asked with GET, or with POST where it changes something. A key of such a name can be written and read by <c>POST /</c>.
    /// </summary>
    public static Task NotAKeyAsync(HttpContext context, string segment, bool changes = false)
    {
        context.Response.Headers.Allow = changes ? "GET, POST" : "GET, HEAD";
        return TextAsync(context, StatusCodes.Status405MethodNotAllowed,
            $"/{segment} is no key and is asked with GET{(changes ? " or POST" : "")}; for a key of that name use POST / with JSON");
    }
}
