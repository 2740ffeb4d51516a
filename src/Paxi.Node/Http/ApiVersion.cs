using Microsoft.AspNetCore.Http;

namespace Paxi.Node.Http;

/// <summary>
/// The header that selects the versioned API. A path cannot select it, because every path is a key. Browsers send the
/// header to another site only after a preflight request, which a replica never allows.
/// </summary>
internal static class ApiVersion
{
    public const string Header = "Paxi-Api";
    public const string Current = "1";

    /// <summary>If the request has the header, adds it to the response and returns true.</summary>
    public static bool ConfirmIfRequested(HttpContext context)
    {
        if (!context.Request.Headers.ContainsKey(Header))
        {
            return false;
        }

        context.Response.Headers[Header] = Current;
        context.Response.Headers.CacheControl = "no-store";
        return true;
    }

    public static bool IsConfirmed(HttpResponse response) => response.Headers.ContainsKey(Header);
}
