using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Live;

/// <summary>
/// <c>GET /_paxi/browse?prefix=P&amp;after=K&amp;only=locks</c>: one page of the key browser.
/// <see cref="Routes.Check"/> has verified that the caller may read the prefix.
/// </summary>
internal sealed class BrowseEndpoint(ReplicaAccess access, SendCommand send)
{
    private const int PageRows = 20;

    /// <summary>Locks have no index, so a request searches a limited number of keys for them.</summary>
    private const int MaxScans = 8;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    private readonly StoreClient _store = new(send.Invoke, TimeProvider.System);

    /// <summary>Without the parameter, the path names a key.</summary>
    public static bool Serves(RestPath path) => path.Segment == "_paxi/browse" && path.Parameter("prefix") is not null;

    /// <param name="caller">Null if access control is off.</param>
    public async Task HandleAsync(HttpContext context, RestPath path, Caller? caller)
    {
        if (!Answers.IsGetOrHead(context.Request.Method))
        {
            await Answers.NotAKeyAsync(context, path.Segment);
            return;
        }

        var (range, after) = (KeyRange.Prefix(path.Parameter("prefix")!), path.Parameter("after"));
        if (after is not null && !range.Contains(KeyEncoding.GetBytes(after)))
        {
            await Answers.TextAsync(context, StatusCodes.Status400BadRequest, "after must be a key with the prefix");
            return;
        }

        if (ConnectionMemory.Of(context) is { } memory)
        {
            // The response is short, but the pages from which it is made have whole values.
            await memory.ReserveResultAsync(new Scan(range), 2 * StoreLimits.PageBytes, context.RequestAborted);
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        deadline.CancelAfter(s_timeout);
        try
        {
            var (entries, last) = await ReadAsync(range, after, path.Parameter("only") == "locks", deadline.Token);
            var reader = new KeyRowReader(access, _store, caller, deadline.Token);
            var rows = await Task.WhenAll(entries.Select(reader.ReadAsync));
            context.Response.Headers.CacheControl = "no-store";
            context.Response.ContentType = "application/json; charset=utf-8";
            await ResponseBody.SendAsync(context, JsonSerializer.SerializeToUtf8Bytes(
                new { Keys = rows, Next = last is null ? null : KeyText.ForUrl(last) }, JsonSerializerOptions.Web));
        }
        catch (Exception fault) when (fault is PaxiException or OperationCanceledException)
        {
            var isRefused = fault is StoreRefusedException;
            await Answers.TextAsync(context,
                isRefused ? StatusCodes.Status409Conflict : StatusCodes.Status503ServiceUnavailable,
                deadline.IsCancellationRequested ? "the scan timed out; check that the prefix has a quorum"
                : fault.Message);
        }
    }

    /// <returns>The entries, and the key after which the next page starts; null after the last page.</returns>
    private async Task<(List<StoreEntry> Entries, string? Last)> ReadAsync(
        KeyRange range, string? after, bool onlyLocks, CancellationToken cancellation)
    {
        var entries = new List<StoreEntry>();
        for (var scans = 0; scans < MaxScans; scans++)
        {
            var scan = new Scan(after is null ? range : range.After(after))
            {
                Limit = onlyLocks ? ScanKeys.MaxKeys : PageRows + 1 - entries.Count,
            };
            var page = await _store.ScanPageAsync(scan, cancellation);
            entries.AddRange(page.Entries.Where(entry => !onlyLocks || KeyRowReader.IsLockInUse(entry)));
            if (entries.Count > PageRows)
            {
                return (entries[..PageRows], entries[PageRows - 1].Key);
            }

            if (!page.HasMore)
            {
                return (entries, null);
            }

            after = page.Entries[^1].Key;
        }

        return (entries, after);
    }
}
