using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.Live;

/// <summary>
/// <c>GET /_paxi/browse?prefix=P&amp;after=K&amp;only=locks</c>: one page of the key browser.
/// <see cref="Routes.Check"/> has verified that the caller may read the prefix. Keys for which this replica reaches no
/// quorum are read from its own copy, and marked as stale.
/// </summary>
internal sealed class BrowseEndpoint(ReplicaAccess access, SendCommand send)
{
    private const int PageRows = 20;

    /// <summary>Locks have no index, so a request searches a limited number of keys for them.</summary>
    private const int MaxScans = 8;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    /// <summary>Leaves the request time to read the replica's own copy instead.</summary>
    private static readonly TimeSpan s_scanTimeout = s_timeout / 2;

    private readonly StoreClient _store = new(send.Invoke, TimeProvider.System);

    public QuorumContact Contact { get; init; } = new();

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
            var page = await ReadAsync(range, after, path.Parameter("only") == "locks", deadline.Token);
            var reader = new KeyRowReader(access, _store, caller, deadline.Token);
            var rows = await Task.WhenAll(page.Entries.Select(one => reader.ReadAsync(one.Entry, one.IsStale)));
            var next = page.Last is null ? null : KeyText.ForUrl(page.Last);
            context.Response.Headers.CacheControl = "no-store";
            context.Response.ContentType = "application/json; charset=utf-8";
            await ResponseBody.SendAsync(context, JsonSerializer.SerializeToUtf8Bytes(
                new { Keys = rows, Next = next, page.IsStale }, JsonSerializerOptions.Web));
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

    private async Task<Page> ReadAsync(KeyRange range, string? after, bool onlyLocks, CancellationToken cancellation)
    {
        var entries = new List<(StoreEntry Entry, bool IsStale)>();
        var rest = after is null ? range : range.After(after);
        var isStale = false;
        for (var scans = 0; scans < MaxScans;)
        {
            var (part, isCutOff) = Contact.FirstPart(rest);
            var scan = new Scan(part)
            {
                Limit = onlyLocks ? ScanKeys.MaxKeys : PageRows + 1 - entries.Count,
                Mode = isCutOff ? ReadMode.Any : null,
                Timeout = s_scanTimeout,
                IncludesReleasedLocks = true,
            };
            ScanResult found;
            try
            {
                found = await _store.ScanPageAsync(scan, cancellation);
            }
            catch (PaxiException) when (!isCutOff && Contact.IsCutOff(part))
            {
                // The replica has noticed the loss of the quorum only during the scan.
                continue;
            }

            isStale |= isCutOff;
            entries.AddRange(found.Entries
                .Where(entry => !onlyLocks || KeyRowReader.IsLockInUse(entry)).Select(entry => (entry, isCutOff)));
            if (entries.Count > PageRows)
            {
                return new(entries[..PageRows], entries[PageRows - 1].Entry.Key, isStale);
            }

            if (found.HasMore)
            {
                after = found.Entries[^1].Key;
                rest = range.After(after);
                scans++;
            }
            else if (part == rest)
            {
                return new(entries, null, isStale);
            }
            else
            {
                // This scan does not count, because the next request can only continue after a key. The placement rules
                // limit the number of parts.
                rest = rest with { Start = part.End };
            }
        }

        return new(entries, after, isStale);
    }

    /// <param name="Last">The key after which the next page starts; null after the last page.</param>
    /// <param name="IsStale">Whether a part was read without a quorum, so that keys may also be missing.</param>
    private sealed record Page(List<(StoreEntry Entry, bool IsStale)> Entries, string? Last, bool IsStale);
}
