using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.HttpCommon;
using Paxi.Node.Monitoring;
using Paxi.Node.UnversionedApi;

namespace Paxi.Node.VersionedApi;

/// <summary>
/// Routes the requests of the versioned API, and turns their failures into problem details. Each route calls the
/// replica's own client and keeps nothing afterwards, so any replica can serve the next request.
/// </summary>
internal sealed class ApiEndpoint
{
    private readonly EntryLimits _limits;
    private readonly RequestTimes.Series _reads;
    private readonly RequestTimes.Series _writes;

    /// <param name="readMode">The cluster's default read mode.</param>
    /// <param name="stopping">Ends watches and waits, which would otherwise delay the shutdown.</param>
    public ApiEndpoint(
        StoreClient store, bool hasTotalOrder, ReadMode readMode, Func<ulong> clusterId, RequestTimes times,
        CancellationToken stopping)
    {
        _limits = hasTotalOrder ? EntryLimits.Extended : EntryLimits.Base;
        (_reads, _writes) = (times.SeriesOf("rest", "read"), times.SeriesOf("rest", "write"));
        IDetachedLocks detached = hasTotalOrder ? new DetachedLeaseLocks(store) : new DetachedKeyLocks(store);
        var reads = new ReadRoutes(store, readMode, range => Contact.IsStale(range));
        var writes = new WriteRoutes(store, detached, hasTotalOrder);
        var locks = new LockRoutes(store, detached, hasTotalOrder, stopping);
        var watch = new WatchRoute(store, hasTotalOrder, clusterId, stopping);
        var (ifMatch, ifNoneMatch, handle) = (HeaderNames.IfMatch, HeaderNames.IfNoneMatch, HandleText.Header);
        ApiRoute[] routes =
        [
            new("GET", "/v1/kv/{key}", ["stale"], [ifMatch, ifNoneMatch], reads.GetAsync),
            new("PUT", "/v1/kv/{key}", ["ttl"], [ifMatch, ifNoneMatch, handle], writes.PutAsync) { HasBody = true },
            new("DELETE", "/v1/kv/{key}", [], [ifMatch, handle], writes.DeleteAsync),
            new("POST", "/v1/add/{key}", ["amount"], [handle], writes.AddAsync),
            new("POST", "/v1/renew/{key}", [], [ifMatch], writes.RenewAsync),
            new("GET", "/v1/list/{prefix}", ["after", "descending", "limit", "revision", "stale", "values"], [],
                reads.ListAsync),
            new("DELETE", "/v1/list/{prefix}", [], [handle], writes.DeletePrefixAsync),
            new("POST", "/v1/txn", [], [handle], writes.TransactAsync) { HasBody = true },
            new("GET", "/v1/watch/{key}", ["prefix", "state"], [WatchRoute.Header], watch.HandleAsync) { Waits = true },
            new("GET", "/v1/lock/{name}", [], [], locks.GetAsync),
            new("POST", "/v1/lock/{name}", ["id", "ttl", "wait"], [], locks.AcquireAsync)
            {
                HasBody = true,
                Waits = true,
            },
            new("PUT", "/v1/lock/{name}", [], [handle], locks.RenewAsync) { HasBody = true },
            new("DELETE", "/v1/lock/{name}", [], [handle], locks.ReleaseAsync),
        ];
        Routes = [.. routes, .. from route in routes where route.Method == "GET" select route with { Method = "HEAD" }];
    }

    public IReadOnlyList<ApiRoute> Routes { get; }

    public QuorumContact Contact { get; init; } = new();

    /// <param name="caller">Null if access control is off, and so is the guard.</param>
    public async Task HandleAsync(HttpContext context, RestPath path, Caller? caller, AccessGuard? guard)
    {
        using var traced = TraceHeaders.Continue(context.Request.Headers);
        var (began, isRead) = (Stopwatch.GetTimestamp(), Answers.IsGetOrHead(context.Request.Method));
        RequestTimes.Series? times = null;
        try
        {
            var route = Find(context, path.Segment);
            var request = new ApiRequest(context, path, route, caller, _limits);
            request.CheckOptions();
            await request.CheckUnusedBodyAsync();
            times = route.Waits ? null : isRead ? _reads : _writes;
            await route.HandleAsync(request);
            times?.Add(Outcome.Done, began);
        }
        catch (ApiException fault)
        {
            await (fault.Denial is { } denial
                ? guard!.DenyAsync(context, caller, denial)
                : Problem.Of(fault.Status, fault.Message).SendAsync(context));
        }
        catch (PaxiException fault)
        {
            times?.Add(fault.Reply.Outcome, began);
            await Problem.Of(fault.Reply, isRead).SendAsync(context);
        }
    }

    private ApiRoute Find(HttpContext context, string segment)
    {
        var matches = Routes.Where(route => route.Matches(segment)).ToList();
        if (matches.Find(route => route.Method == context.Request.Method) is { } found)
        {
            return found;
        }

        if (matches.Count == 0)
        {
            // A caller would take 404 for an absent key or a free lock.
            throw ApiException.Invalid(
                $"the path must be one of {string.Join(", ", Routes.Select(route => route.Template).Distinct())}");
        }

        var methods = context.Response.Headers.Allow = string.Join(", ", matches.Select(route => route.Method));
        throw new ApiException(StatusCodes.Status405MethodNotAllowed, $"{matches[0].Template} accepts only {methods}");
    }
}
