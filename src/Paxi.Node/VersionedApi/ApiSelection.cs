using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

/// <summary>
/// Decides whether a request is for the versioned API, and notices one that was meant for it but lacks the header. The
/// REST API would take its path for a key and report success.
/// </summary>
/// <param name="isReserved">Whether every path below <c>/v1/</c> belongs to the versioned API.</param>
/// <param name="warn">Takes a line for the log.</param>
internal sealed class ApiSelection(bool isReserved, IReadOnlyList<ApiRoute> routes, Action<string> warn)
{
    private static readonly string[] ApiHeaders = [HandleText.Header, WatchRoute.Header];

    private readonly ConcurrentDictionary<string, bool> _warnedOf = new();

    /// <summary>If the request is for the versioned API, confirms that in the response and returns true.</summary>
    /// <param name="segment">The path without its first slash.</param>
    public bool TrySelect(HttpContext context, string segment)
    {
        var isSelected = context.Request.Headers.ContainsKey(ApiVersion.Header) || (isReserved && IsBelowV1(segment));
        if (isSelected)
        {
            ApiVersion.Confirm(context.Response);
        }

        return isSelected;
    }

    /// <summary>Checks a request for a key of the REST API. Returns the reason to refuse it, or null.</summary>
    public string? CheckKeyRequest(HttpRequest request, RestPath path)
    {
        if (IsBelowV1(path.Segment))
        {
            WarnOnce(path.Segment.TrimStart('/'));
        }

        foreach (var header in ApiHeaders)
        {
            if (request.Headers.ContainsKey(header))
            {
                return $"the header {header} has no effect on a key of the REST API, so nothing was done; "
                    + (isReserved ? "use a route below /v1/" : ApiVersion.Advice);
            }
        }

        return null;
    }

    /// <summary>A base URL with a trailing slash gives <c>//v1/</c>, which must not pass for a key either.</summary>
    private static bool IsBelowV1(string segment) =>
        segment.AsSpan().TrimStart('/').StartsWith(ApiVersion.PathPrefix, StringComparison.Ordinal);

    private void WarnOnce(string segment)
    {
        if (routes.FirstOrDefault(route => route.Matches(segment)) is { Template: var template }
            && _warnedOf.TryAdd(template, true))
        {
            warn($"a request for {template} had no header {ApiVersion.Header}, so its whole path was taken for a key; "
                + $"{ApiVersion.Advice}. Repeats are not logged");
        }
    }
}
