using System.Globalization;
using Microsoft.Net.Http.Headers;
using Paxi.Actors.Store;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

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

    /// <summary>Whether a read's <c>If-Match</c> is absent or has the revision (RFC 9110, section 13.1.1).</summary>
    public static bool MeetsIfMatch(ApiRequest request, long revision) =>
        request.Header(HeaderNames.IfMatch) is not { } tags || Lists(tags, revision);

    /// <summary>Whether a read's <c>If-None-Match</c> has the revision, even as a weak tag (section 13.1.2).</summary>
    public static bool IsNotModified(ApiRequest request, long revision) =>
        request.Header(HeaderNames.IfNoneMatch) is { } tags
        && Lists(tags.Replace("W/", "", StringComparison.Ordinal), revision);

    /// <summary>Translates the <c>If-Match</c> and <c>If-None-Match</c> of a write.</summary>
    public static async ValueTask<Condition[]> ConditionsOfAsync(ApiRequest request, string key, StoreClient store) =>
        (request.Header(HeaderNames.IfMatch), request.Header(HeaderNames.IfNoneMatch)) switch
        {
            (null, null) => [],
            (null, "*") => [Condition.Absent(key)],
            ("*", null) => [Condition.Present(key)],
            ({ } tags, null) => [Condition.ModifiedAt(key, await ChooseAsync(request, key, RevisionsOf(tags), store))],
            _ => throw ApiException.Invalid("If-None-Match must be *, and cannot be combined with If-Match"),
        };

    /// <summary>A condition compares one revision. If the header lists several, a read finds the current one.</summary>
    private static async ValueTask<long> ChooseAsync(ApiRequest request, string key, long[] listed, StoreClient store)
    {
        if (listed is [] || listed.Contains(0))
        {
            throw ApiException.Invalid("If-Match must be * or revisions above 0, such as \"42\"; "
                + "remove the W/ that a compressing proxy adds");
        }

        if (listed is [var only])
        {
            return only;
        }

        var read = new Scan(KeyRange.Of(key)) { KeysOnly = true };
        request.Authorize(read);
        var found = await store.DoAsync<ScanResult>(read, request.Aborted);
        return found.Entries is [var entry] && listed.Contains(entry.ModRevision) ? entry.ModRevision : listed[0];
    }

    private static bool Lists(string tags, long revision) =>
        tags == "*" || (revision > 0 && RevisionsOf(tags).Contains(revision));

    /// <summary>A tag that is not a revision gives 0.</summary>
    private static long[] RevisionsOf(string tags) => Array.ConvertAll(
        tags.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
        static tag => long.TryParse(tag.Trim('"'), NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            ? revision
            : 0);
}
