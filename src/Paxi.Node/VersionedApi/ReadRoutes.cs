using Microsoft.AspNetCore.Http;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.VersionedApi;

/// <summary>Reads a key or a prefix. A read is linearizable unless the request accepts a stale result.</summary>
/// <param name="mayBeStale">Whether this replica is behind, or reaches no quorum for some key of a range.</param>
internal sealed class ReadRoutes(StoreClient store, ReadMode clusterMode, Func<KeyRange, bool> mayBeStale)
{
    private const int DefaultLimit = 1000;

    private readonly ReadMode _linearizable = clusterMode == ReadMode.Leader ? ReadMode.Leader : ReadMode.Log;

    public async Task GetAsync(ApiRequest request)
    {
        var (key, isStale) = (request.Key(), request.Flag("stale"));
        var scan = new Scan(KeyRange.Of(key)) { Mode = isStale ? ReadMode.Any : _linearizable };
        request.Authorize(scan);
        await request.ExpectResultAsync(scan);
        var entry = (await store.DoAsync<ScanResult>(scan, request.Aborted)).Entries.SingleOrDefault();
        if (entry is { ModRevision: <= 0 } && !isStale && request.May(RangeReader.StartingRevisions(scan)))
        {
            // The key was written before revisions were enabled, and this call gives it one.
            entry = await store.GetEntryAsync(key, request.Aborted);
        }

        // The store returns the value even if the response is 304 or 412, so the next read must reserve its size.
        ConnectionMemory.Of(request.Context)?.RecordResult(entry?.Value.Length ?? 0);
        MarkIfStale(request, scan);
        if (entry is null)
        {
            await request.RefuseAsync(StatusCodes.Status404NotFound, "the key does not exist");
            return;
        }

        var response = request.Context.Response;
        EntityTags.Set(request, entry.ModRevision);
        if (!EntityTags.MeetsIfMatch(request, entry.ModRevision))
        {
            await request.RefuseAsync(StatusCodes.Status412PreconditionFailed, "the key has another revision");
            return;
        }

        if (EntityTags.IsNotModified(request, entry.ModRevision))
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }

        response.ContentType = Answers.PlainText;
        await ResponseBody.SendAsync(request.Context, entry.Value);
    }

    public async Task ListAsync(ApiRequest request)
    {
        var scan = new Scan(KeyRange.Prefix(request.Prefix()))
        {
            Limit = request.Number("limit") ?? DefaultLimit,
            Revision = request.Number("revision") ?? 0,
            KeysOnly = !request.Flag("values", byDefault: true),
            Descending = request.Flag("descending"),
            Mode = request.Flag("stale") ? ReadMode.Any : ReadMode.Log,
        };
        request.Authorize(scan);
        if (request.Parameter("after") is { Length: > 0 } after)
        {
            scan = scan.Range.Contains(KeyEncoding.GetBytes(request.CheckKey(after)))
                ? scan with { Range = scan.RangeAfter(after) }
                : throw ApiException.Invalid("after must be a key with the prefix");
        }

        await request.ExpectResultAsync(scan, ConnectionMemory.UnknownPageBytes);
        var page = await store.ScanPageAsync(scan, request.Aborted);
        MarkIfStale(request, scan);
        await JsonBody.SendAsync(request.Context, json =>
        {
            json.WriteStartArray("entries");
            foreach (var entry in page.Entries)
            {
                json.WriteStartObject();
                EntryJson.Write(json, entry, hasValue: !scan.KeysOnly);
                json.WriteEndObject();
            }

            json.WriteEndArray();

            // The caller passes this back for the next page, where the API's schema allows no negative number.
            json.WriteNumber("revision", scan.Revision > 0 ? scan.Revision : Math.Max(page.Revision, 0));
            if (page.HasMore)
            {
                json.WriteKey("next", page.Entries[^1].Key);
            }
        });
    }

    private void MarkIfStale(ApiRequest request, Scan scan)
    {
        if (scan.Mode == ReadMode.Any && mayBeStale(scan.Range))
        {
            request.Context.Response.Headers["Paxi-Stale"] = "true";
        }
    }
}
