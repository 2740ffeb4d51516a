using Microsoft.AspNetCore.Http;

namespace Paxi.Node.HttpCommon;

/// <summary>
/// The header that selects the versioned API. Every path is a key of the REST API, so a path selects the versioned API
/// only with the setting <c>reserve-v1</c>.
/// </summary>
internal static class ApiVersion
{
    public const string Header = "Paxi-Api";
    public const string Current = "1";
    public const string PathPrefix = "v1/";
    public const string Advice = $"for the routes below /v1/, send '{Header}: {Current}' or set paxi.reserve-v1 = on";

    public static void Confirm(HttpResponse response)
    {
        response.Headers[Header] = Current;
        response.Headers.CacheControl = "no-store";
    }

    public static bool IsConfirmed(HttpResponse response) => response.Headers.ContainsKey(Header);

    /// <summary>Whether the path of a request for the REST API looks like a route of the versioned API.</summary>
    public static bool MayBeForgotten(HttpContext context) => !IsConfirmed(context.Response)
        && context.Request.Path.Value?.StartsWith($"/{PathPrefix}", StringComparison.Ordinal) == true;
}
