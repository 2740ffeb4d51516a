using Microsoft.Net.Http.Headers;

namespace Paxi.Node.VersionedApi;

/// <summary>One operation of docs/reference/openapi.json.</summary>
/// <param name="Template">The path. A placeholder at its end stands for the rest of the path.</param>
/// <param name="Query">The query parameters that it accepts.</param>
/// <param name="Headers">The request headers that it interprets.</param>
internal sealed record ApiRoute(
    string Method, string Template, string[] Query, string[] Headers, Func<ApiRequest, Task> HandleAsync)
{
    /// <summary>A write must not ignore any of these headers.</summary>
    public static readonly string[] WriteModifiers =
        [HeaderNames.IfMatch, HeaderNames.IfNoneMatch, HeaderNames.IfUnmodifiedSince, HandleText.Header];

    private readonly string _prefix = Template[1..].Split('{')[0];

    /// <summary>Whether the caller decides how long the request takes, so that its duration is no metric.</summary>
    public bool Waits { get; init; }

    /// <summary>Whether the route reads the request body. The other routes refuse one.</summary>
    public bool HasBody { get; init; }

    public bool Matches(string segment) =>
        Template.EndsWith('}') ? segment.StartsWith(_prefix, StringComparison.Ordinal) : segment == _prefix;

    public string ArgumentOf(string segment) => segment[_prefix.Length..];
}
