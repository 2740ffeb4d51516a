using System.Globalization;
using Microsoft.Net.Http.Headers;
using Paxi.Actors.Store;
using Paxi.Node.Rest;

namespace Paxi.Node.HttpApi;

/// <summary>The entity tag of a key is its revision.</summary>
internal static class EntityTags
{
    public static void Set(ApiRequest request, long revision)
    {
        if (revision > 0)
        {
            request.Context.Response.Headers.ETag = $"\"{Answers.Number(revision)}\"";
        }
    }

    /// <summary>Translates <c>If-Match</c> and <c>If-None-Match</c>.</summary>
    public static Condition[] ConditionsOf(ApiRequest request, string key) =>
        (request.Header(HeaderNames.IfMatch), request.Header(HeaderNames.IfNoneMatch)) switch
        {
            (null, null) => [],
            (null, "*") => [Condition.Absent(key)],
            ("*", null) => [Condition.Present(key)],
            ({ } tag, null) => [Condition.ModifiedAt(key, RevisionOf(tag))],
            _ => throw ApiException.Invalid("If-None-Match must be *, and cannot be combined with If-Match"),
        };

    private static long RevisionOf(string tag) =>
        long.TryParse(tag.Trim('"'), NumberStyles.None, CultureInfo.InvariantCulture, out var revision) && revision > 0
            ? revision
            : throw ApiException.Invalid("If-Match must be * or one revision above 0, such as \"42\"");
}
