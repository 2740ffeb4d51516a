using Microsoft.AspNetCore.Http;

namespace Paxi.Node.HttpCommon;

/// <summary>Recognizes the requests for the versioned API, and marks their responses.</summary>
internal static class ApiVersion
{
    /// <summary>Clients check this response header to see that the versioned API has answered.</summary>
    private const string Header = "Paxi-Api";

    /// <summary>A base URL with a trailing slash gives <c>//v1/</c>, which must not pass for a key either.</summary>
    /// <param name="path">The path, with or without its first slash.</param>
    public static bool Serves(string path) => path.AsSpan().TrimStart('/').StartsWith("v1/", StringComparison.Ordinal);

    public static void Confirm(HttpResponse response)
    {
        response.Headers[Header] = "1";
        response.Headers.CacheControl = "no-store";
    }

    public static bool IsConfirmed(HttpResponse response) => response.Headers.ContainsKey(Header);
}
